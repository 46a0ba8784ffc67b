import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { createRepository, valueOf } from './repository.js';

// Set-up joins neither pool, so the rewrite takes one transaction and asks about its risks.
const source = `const { Queue } = require('bullmq');
const { Sequelize } = require('sequelize');
const queue = new Queue('mail');
const define = (database, name) => database.define(name, {});

class Store {
  constructor() {
    this.east = new Sequelize(process.env.EAST_URL);
    this.west = new Sequelize(process.env.WEST_URL);
    this.Order = define(this.east, 'order');
    this.Audit = define(this.west, 'audit');
  }

  async place(ctx) {
    await this.Order.create({ user: ctx.session.user });
    await this.Audit.create({}).catch(console.error);
    await fetch('https://stock.example', { method: 'POST' });
    await fetch('https://bank.example', { method: 'POST' });
    await queue.add('placed', {});
  }
}

module.exports = { Store };
`;

test('the commit and the pull request say each answer in words, once', async () => {
  const dependencies = { sequelize: '6', pg: '8', bullmq: '5' };
  const cwd = temporaryProject({ 'package.json': JSON.stringify({ dependencies }), 'src/store.js': source });
  await outboxify(['migration', 'outbox', '--form', 'captured', '--write'], { cwd });
  const { env, git, calls } = createRepository(cwd);
  const rewrite = ['rewrite', 'Store.place', '--to', 'dual-publish'];

  const { reasons, questions } = JSON.parse((await outboxify([...rewrite, '--format', 'json'], { cwd })).stdout);
  expect(reasons.filter(({ code }) => code !== 'unanswered')).toEqual([]);
  const choose = ({ choices }) => (choices.find(({ value }) => value === 'inside') ?? choices[0]).value;
  const answers = questions.map((question) => `${question.id}=${choose(question)}`);
  const args = [...rewrite, ...answers.flatMap((answer) => ['--answer', answer]), '--pr'];
  expect(await outboxify(args, { cwd, env })).toMatchObject({ code: 0 });

  git('switch', git('branch', '--list', 'outboxify/*', '--format=%(refname:short)'));
  const message = git('log', '-1', '--format=%b');
  for (const answer of answers) expect(message).not.toContain(answer);
  expect(message.replace(/\s+/g, ' ')).toMatch(
    /^Why:.*Stores the job placed \(queue mail\).*stock\.example.*It runs before the commit.*bank\.example/,
  );
  expect(message.split('\n').length).toBeLessThan(60);
  const description = valueOf(calls().at(-1), '--body');
  expect(description.match(/It runs before the commit/g)).toHaveLength(1);
  expect(description).toMatch(/## Not checked\n\n- .*no type check/);
  expect(description).toMatch(/stock\.example[^]*bank\.example/);
  expect(readFileSync(path.join(cwd, 'src/store.js'), 'utf8')).toContain('savepoints: true');
});
