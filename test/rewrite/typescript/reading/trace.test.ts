import { expect, it } from 'vitest';
import {
  isInFailurePath,
  isQuery,
  sharesLoop,
  type TraceStep,
} from '../../../../src/rewrite/typescript/reading/code/steps.js';
import { findChangesAfterWrite } from '../../../../src/rewrite/typescript/rules/cache-changes.js';
import { traceEach } from './trace-kit.js';

const head = `import { Queue } from 'bullmq';
import knex from 'knex';
const db = knex({ client: 'pg' });
const queue = new Queue('yard');
async function save() { await db('boats').insert({}); }
async function tell() { await queue.add('saved', {}); }
async function notify() { await fetch('/one'); await fetch('/two'); }
async function both() { await save(); await tell(); }
async function climb(boat) { await save(); if (boat.parent) await climb(boat.parent); }
function run(work) { return work(); }`;

function format(step: TraceStep): string {
  const name = isQuery(step) ? step.action : step.kind;
  if (isInFailurePath(step)) return `${name} on failure`;
  return sharesLoop(step, step) ? `repeated ${name}` : name;
}

it('lists what a call does, in the order in which it runs', () => {
  const expected = {
    'both()': ['write', 'publish'],
    'notify()': ['external'],
    'run(() => save())': ['write'],
    'run(() => tell())': ['publish'],
    'climb(given)': ['repeated write'],
    'Promise.all(given.map(() => save()))': ['repeated write'],
    'save().catch(() => tell())': ['write', 'publish on failure'],
    "db('boats').insert(await db('plans').first())": ['read', 'write'],
    "db.transaction((trx) => trx('boats').del())": ['transaction', 'write'],
  };
  const { traces } = traceEach(['knex', 'bullmq'], head, Object.keys(expected));
  const found = traces.map(([call, steps]) => [call, steps.filter(({ kind }) => kind !== 'await').map(format)]);
  expect(Object.fromEntries(found)).toEqual(expected);
});

it("counts a change to a cache in a wrapper's callback only for the caller that passes it", () => {
  const cache = `const cache = new Map();
export const find = (id) => cache.get(id);
function forget() { cache.delete(1); }`;
  const calls = [
    'run(() => tell())',
    'run(() => { cache.delete(2); })',
    'Promise.all([run(() => tell()), run(forget)])',
  ];
  const { code, traces } = traceEach(
    ['knex', 'bullmq'],
    `${head}\n${cache}`,
    calls.map((call) => `save(); await ${call}`),
  );
  const changes = traces.map(([, steps]) =>
    [...findChangesAfterWrite({ code, steps }).keys()].map((node) => node.getText()),
  );
  expect(changes).toEqual([[], ['cache.delete(2)'], expect.arrayContaining(['cache.delete(1)'])]);
});
