import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { outboxify } from '../../cli/in-process.js';
import { preparedProject } from '../../cli/prepared.js';
import { unusedTarball } from '../../cli/tarball.js';

/** Like `plannedProject`, for the rules of a scope that is one transaction: every handler has the answer `close`. */
export async function closedProject(
  files: Readonly<Record<string, string>>,
  packages: readonly string[],
  make = plannedProject,
) {
  const made = await make(files, packages);
  closeGaps(made.cwd);
  return made;
}

export function closeGaps(cwd: string): void {
  saveAnswers(cwd, { gap: 'close' });
}

export function saveAnswers(cwd: string, answers: Readonly<Record<string, string>>): void {
  const file = path.join(cwd, 'outboxify.json');
  const config = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...config, answers: { ...config.answers, ...answers } }, null, 2));
}

/** For a test that does not run or edit the runtime. With its package, commands take a third of the time. */
export function plannedProject(files: Readonly<Record<string, string>>, packages: readonly string[], form?: null) {
  return project({ ...unusedTarball, ...files }, packages, ['--runtime', 'package'], form);
}

/** A service on Knex that has its outbox, by default with a copy of the runtime and with scopes. */
export async function project(
  files: Readonly<Record<string, string>>,
  packages: readonly string[],
  initFlags: readonly string[] = [],
  form: 'captured' | null = 'captured',
) {
  const dependencies = Object.fromEntries(['knex', 'pg', ...packages].map((name) => [name, '*']));
  const cwd = await preparedProject({ 'package.json': JSON.stringify({ name: 'library', dependencies }), ...files }, [
    ['init', ...initFlags],
    ['migration', 'outbox', ...(form === null ? [] : ['--form', form]), '--write'],
  ]);
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const findings = async () => (await run('scan')).findings;
  return {
    cwd,
    run,
    read: (file: string) => readFileSync(path.join(cwd, file), 'utf8'),
    write: (file: string, text: string) => writeFileSync(path.join(cwd, file), text),
    rewrite: (name: string, ...flags: string[]) => run('rewrite', name, '--to', 'dual-publish', '--write', ...flags),
    /** Rewrites a handler with the first choice of each question, and returns the output as text. */
    agree: async (name: string) => {
      const command = ['rewrite', name, '--to', 'dual-publish', '--write'];
      const first = await run(...command);
      const answers = (first.questions ?? []).flatMap(({ id, choices }) => ['--answer', `${id}=${choices[0].value}`]);
      return JSON.stringify(answers.length === 0 ? first : await run(...command, ...answers));
    },
    stages: async () => [...new Set((await findings()).map(({ handler, stage }) => `${handler.name} ${stage}`))],
    /** For each handler, its refusals and the kinds of its questions. */
    obstacles: async () =>
      Object.fromEntries(
        (await findings()).map(({ handler, rewrite }) => [
          handler.name.replace(/.*\./, ''),
          [
            ...(rewrite?.reasons ?? []).map(({ code }) => code),
            ...(rewrite?.questions ?? []).map(({ id }) => id.split(':')[0]),
          ]
            .filter((each) => each !== 'unanswered')
            .join(' '),
        ]),
      ),
  };
}

export const save = "await db('loans').insert({ id });";

export function script(head: string, handlers: Readonly<Record<string, string>>): Record<string, string> {
  const functions = Object.entries(handlers).map(
    ([name, body]) => `exports.${name} = async function ${name}(id, flag) {\n  ${save}\n  ${body}\n};\n`,
  );
  return {
    'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n",
    'src/loans.js': ["const { db } = require('./db');", head, ...functions].join('\n'),
  };
}

export const nestHead = `import { Inject, Injectable, Logger } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
`;
export const nestPackages = ['@nestjs/common', '@nestjs/core', '@nestjs/microservices', 'typescript'];

export function nest(
  parameters: string,
  handlers: Readonly<Record<string, string>>,
  head = '',
): Record<string, string> {
  const methods = Object.entries(handlers).map(
    ([name, body]) => `  async ${name}(id: number) {\n    ${save}\n    ${body}\n  }\n`,
  );
  return {
    'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/loans.ts': `${nestHead}import { db } from './db';\n${head}
@Injectable()
export class Loans {
  private readonly logger = new Logger();
  private failures = 0;
  constructor(${parameters}) {}

${methods.join('\n')}}\n`,
  };
}

export const kafka = `const { Kafka } = require('kafkajs');
const producer = new Kafka({ brokers: [] }).producer();
async function tell(topic, body) { await producer.send({ topic, messages: [{ value: JSON.stringify(body) }] }); }`;
