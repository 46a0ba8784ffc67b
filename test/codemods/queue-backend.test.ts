import { expect, it } from 'vitest';
import { project, script } from './publish-kit.js';

it.each([
  ["new Queue('far', {}, createPostgresBackend)", { near: '', far: 'no-codemod' }],
  ["new Queue('far', {}); setDefaultBackendFactory(createPostgresBackend)", { near: 'no-codemod', far: 'no-codemod' }],
])('refuses the queues that %s takes out of Redis', async (made, expected) => {
  const head = `const { Queue, createPostgresBackend, setDefaultBackendFactory } = require('bullmq');
const farQueue = ${made};
const nearQueue = new Queue('near', {});`;
  const handlers = { near: "await nearQueue.add('a', { id });", far: "await farQueue.add('b', { id });" };
  const { obstacles } = await project(script(head, handlers), ['bullmq']);
  const codes = Object.entries(await obstacles()).map(([name, text]) => [name, text.replace(/ ?connection/, '')]);
  expect(Object.fromEntries(codes)).toEqual(expected);
});
