import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import ts from 'typescript';
import { describe, expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../../tools/link.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { upgradeOutbox, writeOlderOutbox } from '../older-outbox.js';
import { isHere, keepsApart, target, type Dialect, type Target } from '../target.js';
import { hostFor } from '../../outbox-code/problems.js';

const run = promisify(execFile);
const runner = fileURLToPath(new URL('../../tools/mikro-orm-runner.mjs', import.meta.url));
vi.spyOn(process.stdout, 'write').mockReturnValue(true);

/** The ways in which a project declares its entities: the new one is to be like the one that is there. */
const users: Readonly<Record<string, string>> = {
  decorators:
    "import { Entity, PrimaryKey } from '@mikro-orm/core';\n\n@Entity()\nexport class User {\n  @PrimaryKey({ type: 'integer' })\n  id!: number;\n}\n",
  schema:
    "import { EntitySchema } from '@mikro-orm/core';\n\nexport const User = new EntitySchema({\n  name: 'User',\n  properties: { id: { type: 'integer', primary: true } },\n});\n",
  define:
    "import { defineEntity } from '@mikro-orm/core';\n\nexport const User = defineEntity({\n  name: 'User',\n  properties: (p) => ({ id: p.integer().primary() }),\n});\n",
};

const options: ts.CompilerOptions = {
  strict: true,
  noImplicitOverride: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  skipLibCheck: true,
  types: ['node'],
  esModuleInterop: true,
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.Node16,
  moduleResolution: ts.ModuleResolutionKind.Node16,
  noEmit: true,
};

interface Case {
  readonly major: 5 | 6 | 7;
  readonly dialect: Dialect;
  readonly form: string;
  /** Classes are listed in the configuration, in place of a folder. */
  readonly isListed?: true;
}

async function project({ major, dialect, form, isListed }: Case): Promise<{
  root: string;
  at: Target;
  compile: () => void;
  orm: (commands: string) => Promise<readonly unknown[]>;
}> {
  const at = await target(dialect);
  const driver = `@mikro-orm/${dialect === 'sqlite' ? 'libsql' : dialect}`;
  const { hostname, port, username, password, pathname } = new URL(dialect === 'sqlite' ? `file://${at.url}` : at.url);
  const connection =
    dialect === 'sqlite'
      ? `dbName: '${at.url}'`
      : `dbName: '${pathname.slice(1)}', host: '${hostname}', port: ${port}, user: '${username}', password: '${password}'`;
  const entities = isListed ? 'entities: [User]' : "entities: ['./dist/src/entities'], entitiesTs: ['./src/entities']";
  const root = temporaryProject({
    'package.json': JSON.stringify({
      name: 'app',
      type: major === 7 ? 'module' : 'commonjs',
      dependencies: { '@mikro-orm/core': `^${major}.0.0`, [driver]: `^${major}.0.0` },
    }),
    'mikro-orm.config.ts':
      `import { Migrator } from '@mikro-orm/migrations';\nimport { defineConfig, MikroORM } from '${driver}';\n${isListed ? "import { User } from './src/entities/user.entity.js';\n" : ''}\nexport { MikroORM };\n\nexport default defineConfig({\n  ${connection},\n  ${entities},\n${major === 5 ? '' : '  extensions: [Migrator],\n'}  migrations: { path: './dist/migrations', pathTs: './migrations' },\n});\n`.replace(
        major === 5 ? "import { Migrator } from '@mikro-orm/migrations';\n" : '\0',
        '',
      ),
    'migrations/.gitkeep': '',
    'src/entities/user.entity.ts': (users[form] ?? '').replace(
      "{ Entity, PrimaryKey } from '@mikro-orm/core'",
      major === 7
        ? "{ Entity, PrimaryKey } from '@mikro-orm/decorators/legacy'"
        : "{ Entity, PrimaryKey } from '@mikro-orm/core'",
    ),
  });
  linkPackages(root, `mikro-orm-${major}`);
  const orm = async (commands: string): Promise<readonly unknown[]> => {
    // Where it sees a test runner, MikroORM loads the sources in place of what was compiled.
    const { VITEST: _, ...env } = process.env;
    const { stdout } = await run(process.execPath, [runner, commands], { cwd: root, env });
    return JSON.parse(stdout.split('\n').at(-1) ?? '') as unknown[];
  };
  return { root, at, compile: () => compile(root, major === 7), orm };
}

/** What `tsc` makes of the project, without looking at its types. */
function compile(root: string, isEsm: boolean): void {
  for (const file of ['mikro-orm.config.ts', ...scriptsIn(root)]) {
    const { outputText } = ts.transpileModule(readFileSync(path.join(root, file), 'utf8'), {
      compilerOptions: {
        ...options,
        module: isEsm ? ts.ModuleKind.ESNext : ts.ModuleKind.CommonJS,
        moduleResolution: ts.ModuleResolutionKind.Node10,
        ignoreDeprecations: '6.0',
      },
    });
    mkdirSync(path.join(root, 'dist', path.dirname(file)), { recursive: true });
    writeFileSync(path.join(root, 'dist', file.replace(/ts$/, 'js')), outputText);
  }
}

function scriptsIn(root: string): readonly string[] {
  return ['src/entities', 'migrations']
    .filter((folder) => existsSync(path.join(root, folder)))
    .flatMap((folder) =>
      readdirSync(path.join(root, folder))
        .filter((file) => file.endsWith('.ts'))
        .map((file) => `${folder}/${file}`),
    );
}

const cases: readonly Case[] = [
  ...withoutRerun<Case>({ major: 7, dialect: 'postgresql', form: 'define', isListed: true }),
  ...repetitions<Case>(
    { major: 6, dialect: 'mariadb', form: 'decorators' },
    { major: 5, dialect: 'postgresql', form: 'decorators' },
    { major: 7, dialect: 'sqlite', form: 'schema' },
    { major: 5, dialect: 'mariadb', form: 'schema' },
    { major: 6, dialect: 'postgresql', form: 'schema', isListed: true },
    { major: 6, dialect: 'sqlite', form: 'define' },
    { major: 7, dialect: 'mysql', form: 'define' },
    { major: 7, dialect: 'mariadb', form: 'decorators' },
  ),
];

const snapshotIn = (root: string): string =>
  path.join(
    root,
    'migrations',
    readdirSync(path.join(root, 'migrations')).find((file) => file.startsWith('.snapshot-')) ?? '',
  );

describe('MikroORM, by its own migrator', () => {
  it.skipIf(!isHere.postgresql).each(cases.filter(({ dialect }) => dialect === 'postgresql'))(
    '$major, $form: adds the column delivery to an older outbox',
    async (each) => {
      const { root, at, compile, orm } = await project(each);
      compile();
      await orm('create');
      await writeOlderOutbox(root, each.dialect);
      expect(readFileSync(snapshotIn(root), 'utf8')).not.toContain('delivery');
      await upgradeOutbox(root);
      compile();
      expect(await orm('isNeeded,up,diff,down,diff,up')).toEqual([
        false,
        3,
        '',
        1,
        expect.stringMatching(/add .*delivery/),
        1,
      ]);
      expect(await at.query('SELECT delivery FROM outbox')).toEqual([]);
    },
  );

  for (const each of cases) {
    it.skipIf(!isHere[each.dialect])(
      `${each.major} on ${each.dialect}, ${each.form}: up, down, up again, and then nothing to do`,
      async () => {
        const { root, at, compile, orm } = await project(each);
        compile();
        await orm('create');
        for (const table of ['outbox', 'inbox'] as const) {
          const clock = (): number => Date.now() + (table === 'inbox' ? 60_000 : 0);
          expect(await runMigration({ cwd: root, table, write: true, quiet: true, format: 'json' }, clock)).toBe(0);
        }
        compile();
        const written: unknown = JSON.parse(readFileSync(snapshotIn(root), 'utf8'));
        expect(await orm('isNeeded,blank')).toEqual([false, expect.anything()]);
        expect(written).toEqual(JSON.parse(readFileSync(snapshotIn(root), 'utf8')));
        expect(await orm('up,diff,down,down,diff,up,diff')).toEqual([
          3,
          '',
          1,
          1,
          expect.stringMatching(/create table.*create table/is),
          2,
          '',
        ]);
        expect(await at.tables()).toEqual(['inbox', 'outbox']);
        expect(await at.problems()).toEqual([]);
        await keepsApart(at);

        const entity = path.join(root, 'src/entities/outbox-message.entity.ts');
        writeFileSync(
          entity,
          readFileSync(entity, 'utf8')
            .replace(/^(?:@Index\(| *indexes: ).*\n/m, '')
            .replace('Index, ', ''),
        );
        compile();
        expect(await orm('isNeeded,diff')).toEqual([true, expect.stringMatching(/drop index/i)]);
      },
      180_000,
    );
  }

  it.each([...repetitions(5, 6), ...withoutRerun(7)] as const)(
    '%i: the compiler accepts what is written',
    async (major) => {
      const forms = major === 5 ? ['decorators', 'schema'] : ['decorators', 'schema', 'define'];
      const roots = await Promise.all(
        forms.map(async (form) => (await project({ major, dialect: 'sqlite', form })).root),
      );
      for (const root of roots)
        for (const table of ['outbox', 'inbox'] as const)
          expect(
            await runMigration({ cwd: root, table, write: true, quiet: true, format: 'json', database: 'postgresql' }),
          ).toBe(0);
      const program = ts.createProgram(
        roots.flatMap((root) => scriptsIn(root).map((file) => path.join(root, file))),
        options,
        hostFor(options),
      );
      const wrong = ts
        .getPreEmitDiagnostics(program)
        .map(({ file, messageText }) => `${file?.fileName}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`);
      expect(wrong).toEqual([]);
    },
    180_000,
  );
});
