import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import js from '@eslint/js';
import { ESLint } from 'eslint';
import type ts from 'typescript';
import tseslint from 'typescript-eslint';
import { afterAll, describe, expect, it } from 'vitest';
import { defaultTables } from '../../../src/sql/tables.js';
import type { CodeStyle } from '../../../src/outbox-code/node/code-style.js';
import type { RelayLeader } from '../../../src/outbox-code/common/leaders.js';
import { relayParts } from '../../../src/outbox-code/node/relay-parts.js';
import { relayTransports, type RelayTransport } from '../../../src/outbox-code/node/publishers.js';
import { check, problemsOf, strict } from '../../outbox-code/problems.js';
import { renderAll, renderService, renderSharedPool, renderStandalone } from '../../outbox-code/render.js';
import { isLong, repetitions, skipRerun, withoutRerun } from '../../repetitions.js';

const repository = fileURLToPath(new URL('../../..', import.meta.url));
const cache = path.join(repository, 'node_modules', '.cache');
mkdirSync(cache, { recursive: true });
const directory = mkdtempSync(path.join(cache, 'outboxify-compile-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const nestStarter = {
  ...strict,
  target: 'ES2021',
  module: 'commonjs',
  moduleResolution: 'node10',
  ignoreDeprecations: '6.0',
};
const nodeEsm = {
  ...strict,
  target: 'ES2022',
  module: 'nodenext',
  moduleResolution: 'nodenext',
  verbatimModuleSyntax: true,
  isolatedModules: true,
};
/** As its starter has it, and with what its client for NATS lacks. */
const nest10 = {
  ...nestStarter,
  strict: false,
  noImplicitAny: false,
  exactOptionalPropertyTypes: false,
  paths: { '@nestjs/microservices': ['./nest-10'] },
};
const nest10Clients = `export * from '../../../@nestjs/microservices';
import { ClientProxy } from '../../../@nestjs/microservices';
export declare class ClientNats extends ClientProxy {
  unwrap: never;
  connect(): Promise<any>;
}
`;
const newestMajors = { paths: { typeorm: ['../../../typeorm-1'], ioredis: ['../../../ioredis-6'] } };

interface Case {
  readonly name: string;
  readonly compilerOptions: object;
  readonly style: CodeStyle;
  readonly transports: readonly RelayTransport[];
  readonly esm?: boolean;
  /** Whether the outbox keeps the trace context. */
  readonly traceparent?: boolean;
  /** Servers by which its relays can agree on who leads. */
  readonly leaders?: readonly RelayLeader[];
  /** The files that also have to pass the type-checked rules of typescript-eslint, and their number. */
  readonly linted?: readonly [pattern: string, count: unknown];
}

const overFive: unknown = expect.toSatisfy((count: number) => count > 5);

const cases: readonly Case[] = [
  ...withoutRerun<Case>({
    name: 'CommonJS as the Nest starter has it, with OpenTelemetry',
    compilerOptions: nestStarter,
    style: { importExtension: '', quotes: 'single', metrics: 'opentelemetry', tracing: 'opentelemetry' },
    transports: ['nest', 'amqp'],
    traceparent: true,
    linted: ['source/**/*.ts', overFive],
  }),
  ...repetitions<Case>({
    name: 'CommonJS with double quotes, Nest clients only, with prom-client',
    compilerOptions: nestStarter,
    style: { importExtension: '', quotes: 'double', metrics: 'prom-client' },
    transports: ['nest'],
    linted: ['source/**/*.ts', overFive],
  }),
  ...repetitions<Case>({
    name: 'CommonJS for an old target, without strict',
    compilerOptions: { ...nestStarter, target: 'ES2017', strict: false, strictNullChecks: true, noImplicitAny: false },
    style: { importExtension: '', quotes: 'single' },
    transports: ['amqp'],
  }),
  ...repetitions<Case>({
    name: 'CommonJS with Nest 10, without null checks',
    compilerOptions: nest10,
    style: { importExtension: '', quotes: 'single' },
    transports: ['nest', 'amqp'],
    leaders: ['redis'],
  }),
  ...repetitions<Case>({
    name: 'CommonJS with kafkajs and BullMQ',
    compilerOptions: nestStarter,
    style: { importExtension: '', quotes: 'single' },
    transports: ['kafkajs', 'bullmq'],
  }),
  ...repetitions<Case>({
    name: 'ESM by Node, with prom-client',
    compilerOptions: nodeEsm,
    style: { importExtension: '.js', quotes: 'single', metrics: 'prom-client' },
    transports: ['nest', 'amqp'],
    esm: true,
  }),
  ...withoutRerun<Case>({
    name: 'ESM by Node, amqplib only',
    compilerOptions: nodeEsm,
    style: { importExtension: '.js', quotes: 'double' },
    transports: ['amqp'],
    esm: true,
  }),
  // The types of @nats-io are not found by the way in which TypeScript looked for modules before package.json had exports.
  ...repetitions<Case>({
    name: 'CommonJS with every broker',
    compilerOptions: nestStarter,
    style: { importExtension: '', quotes: 'single' },
    transports: relayTransports.filter((transport) => transport !== 'nats-io'),
    leaders: ['redis'],
  }),
  ...withoutRerun<Case>({
    name: 'ESM with type stripping and every broker',
    compilerOptions: { ...nodeEsm, allowImportingTsExtensions: true, erasableSyntaxOnly: true, noEmit: true },
    style: { importExtension: '.ts', quotes: 'double', metrics: 'prom-client' },
    transports: relayTransports,
    esm: true,
    traceparent: true,
    leaders: ['ioredis', 'etcd'],
    linted: ['source/outbox/relay/*.ts', overFive],
  }),
  ...repetitions<Case>({
    name: 'CommonJS with TypeORM 1 and ioredis 6',
    compilerOptions: { ...nestStarter, ...newestMajors },
    style: { importExtension: '', quotes: 'single' },
    transports: ['nest', 'amqp', 'ioredis'],
    leaders: ['ioredis'],
  }),
];

/** Writes the project; answers its folder. */
function place(
  { compilerOptions, style, transports, esm = false, traceparent = false, leaders = [] }: Case,
  name: string,
): string {
  const root = path.join(directory, name);
  const files = new Map(
    renderAll(style, transports, { ...defaultTables, traceparent }, leaders).map(({ file, content }) => [
      file,
      content,
    ]),
  );
  for (const { file, content } of renderSharedPool({ orm: 'typeorm', database: 'postgresql' }, style))
    if (!files.has(file)) files.set(file, content);
  files.set('source/ledger.module.ts', 'export class LedgerModule {}\n');
  files.set('nest-10.d.ts', nest10Clients);
  files.set('package.json', JSON.stringify({ name, type: esm ? 'module' : 'commonjs' }));
  files.set(
    'tsconfig.json',
    JSON.stringify({ compilerOptions: { ...compilerOptions, noEmit: true }, include: ['source'] }),
  );
  for (const [file, content] of files) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), content);
  }
  return root;
}

interface EveryOrm {
  readonly name: string;
  readonly compilerOptions: object;
  readonly esm?: boolean;
  /** Those of the first folder. Publishers are the same for every ORM, so the others get them in the long tests only. */
  readonly transports?: readonly RelayTransport[];
  readonly orms: readonly (typeof everyOrm)[number][];
}

const everyOrm = ['typeorm', 'sequelize', 'kysely', 'knex', 'drizzle', 'prisma', 'pg', 'mysql2'] as const;

/** Only Kysely has a file for each database. Drizzle and Prisma share the relay's driver for each. */
function databasesOf(orm: (typeof everyOrm)[number]): ('postgresql' | 'mariadb')[] {
  if (orm === 'pg') return ['postgresql'];
  if (orm === 'mysql2') return ['mariadb'];
  if (orm === 'kysely') return ['postgresql', 'mariadb'];
  return orm === 'typeorm' || orm === 'drizzle'
    ? ['mariadb', ...repetitions('postgresql')]
    : ['postgresql', ...repetitions('mariadb')];
}

/** A folder for each ORM or driver and database, in one project; answers its folder. */
function placeEveryOrm({ name, compilerOptions, esm = false, transports = ['amqp'], orms }: EveryOrm): string {
  const root = path.join(directory, name);
  const style = { importExtension: esm ? '.js' : '', quotes: 'single' } as const;
  const stacks = orms.flatMap((orm) => databasesOf(orm).map((database) => ({ orm, database })));
  for (const [at, { orm, database }] of stacks.entries()) {
    for (const { file, content } of [
      ...renderSharedPool({ orm, database }, style),
      ...renderStandalone({ orm, database }, style, at === 0 || isLong() ? transports : ['amqp']),
    ]) {
      const target = path.join(root, `${orm}-${database}`, file);
      mkdirSync(path.dirname(target), { recursive: true });
      writeFileSync(target, content);
    }
  }
  writeFileSync(path.join(root, 'package.json'), JSON.stringify({ name, type: esm ? 'module' : 'commonjs' }));
  writeFileSync(
    path.join(root, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: { ...compilerOptions, noEmit: true }, include: ['*/source'] }),
  );
  return root;
}

describe('the generated code', () => {
  it.each(cases)('compiles: $name', async (project) => {
    const root = place(project, project.name.replaceAll(/\W+/g, '-'));
    const { program, problems } = check(root);
    expect(problems).toEqual([]);
    if (project.linted === undefined) return;
    const [pattern, expectedCount] = project.linted;
    expect(await lint(program, `${root}/${pattern}`)).toEqual({ count: expectedCount, problems: [] });
  });

  it('compiles and passes the linter for every ORM and driver, with a relay that stands by itself', async () => {
    // Other cases have TypeORM, Prisma and pg, and runtime-package.test.ts has Knex.
    const orms = isLong() ? everyOrm : (['sequelize', 'kysely', 'drizzle'] as const);
    const root = placeEveryOrm({ name: 'every-orm', compilerOptions: nestStarter, orms });
    const { program, problems } = check(root);
    expect(problems).toEqual([]);
    const pattern = `${root}/*/source/outbox/**/*.ts`;
    const count: unknown = expect.toSatisfy((files: number) => files > 4 * orms.length);
    expect(await lint(program, pattern)).toEqual({ count, problems: [] });
  });

  // Without these checks, `bind`, `call` and `null` give `any`, which is then implicit. older-compilers.test.ts has
  // these options without the packages' typings.
  it.runIf(isLong())('compiles with noImplicitAny alone', () => {
    const compilerOptions = { ...nestStarter, strict: false, noImplicitAny: true, exactOptionalPropertyTypes: false };
    const orms = ['knex', 'sequelize', 'drizzle'] as const;
    expect(problemsOf(placeEveryOrm({ name: 'implicit-any', compilerOptions, orms }))).toEqual([]);
  });

  it.each([{ esm: false }, ...repetitions({ esm: true })])(
    'compiles with all parts of the relay: %o',
    async ({ esm }) => {
      const root = path.join(directory, `apart-${esm}`);
      const style = { importExtension: esm ? '.js' : '', quotes: 'single' } as const;
      const appModule = { file: 'source/app.ts', name: 'App' };
      const stacks = [
        ['typeorm', 'postgresql'],
        ['prisma', 'mysql'],
        ['mongoose', 'mongodb'],
      ] as const;
      const compilerOptions = esm ? nodeEsm : nestStarter;
      // The package's types are those of every ORM that a program configures, so each has a program of its own.
      for (const [orm, database] of [
        ...stacks,
        ...repetitions(...(['sequelize', 'kysely', 'knex', 'drizzle', 'pg'] as const)).map(
          (each) => [each, 'postgresql'] as const,
        ),
      ]) {
        const inNest = orm === 'typeorm' || orm === 'prisma' ? { appModule, transports: ['nest' as const] } : {};
        const files = renderService({ orm, database }, { style, parts: relayParts, leaders: ['ioredis'], ...inNest });
        for (const { file, content } of [...files, { file: appModule.file, content: 'export class App {}\n' }]) {
          mkdirSync(path.dirname(path.join(root, orm, file)), { recursive: true });
          writeFileSync(path.join(root, orm, file), content);
        }
        writeFileSync(path.join(root, orm, 'package.json'), JSON.stringify({ type: esm ? 'module' : 'commonjs' }));
        writeFileSync(path.join(root, orm, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
        const { program, problems } = check(path.join(root, orm));
        expect(problems).toEqual([]);
        const count: unknown = expect.toSatisfy((files: number) => files > 3);
        expect(await lint(program, `${root}/${orm}/source/outbox/relay/*.ts`)).toEqual({ count, problems: [] });
      }
    },
  );

  it.each([{ name: 'javascript', esm: false }, ...repetitions({ name: 'javascript-esm', esm: true })])(
    'compiles beside sources in JavaScript: $name',
    ({ name, esm }) => {
      const root = placeEveryOrm({
        name,
        esm,
        compilerOptions: { module: 'nodenext', allowJs: true, skipLibCheck: true, rootDir: '.', outDir: 'dist' },
        orms: ['pg', ...repetitions('sequelize', 'mysql2')],
        transports: isLong() ? relayTransports.filter((transport) => transport !== 'nest') : ['amqp'],
      });
      writeFileSync(
        path.join(root, 'pg-postgresql/source/app.js'),
        esm ? "export { store } from './outbox/index.js';\n" : "exports.store = require('./outbox').store;\n",
      );
      expect(problemsOf(root)).toEqual([]);
    },
    120_000,
  );

  it('would not compile or pass the linter with a mistake in it', async () => {
    skipRerun();
    const [project] = cases;
    if (project === undefined) throw new Error('no case');
    const root = place(project, 'mistake');
    writeFileSync(
      path.join(root, 'source/outbox/routes.ts'),
      "export const routes = { a: { transport: 'none' } };\nPromise.resolve();\n",
    );
    const { program, problems } = check(root);
    expect(problems).not.toEqual([]);
    expect((await lint(program, `${root}/source/outbox/routes.ts`)).problems.join()).toContain('no-floating-promises');
  });
});

/** Lints with the types that the compiler has already worked out. */
async function lint(
  program: ts.Program,
  files: string,
): Promise<{ readonly count: number; readonly problems: readonly string[] }> {
  const eslint = new ESLint({
    cwd: directory,
    overrideConfigFile: true,
    overrideConfig: [
      js.configs.recommended,
      ...tseslint.configs.recommendedTypeChecked,
      { languageOptions: { parserOptions: { programs: [program], tsconfigRootDir: directory } } },
    ] as never,
    ignore: false,
  });
  const results = await eslint.lintFiles(files);
  return {
    count: results.length,
    problems: results.flatMap(({ filePath, messages }) =>
      messages.map(({ line, ruleId, message }) => `${path.basename(filePath)}:${line} ${ruleId ?? ''} ${message}`),
    ),
  };
}
