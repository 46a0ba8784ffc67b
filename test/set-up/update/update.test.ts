import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import { runRelay } from '../../../src/cli/relay/index.js';
import { runUpdate } from '../../../src/cli/update/index.js';
import type { ChangeOutcome } from '../../../src/core/outcome.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { readGenerated, writeGenerated } from '../../../src/workspace/generated.js';
import { diskSink } from '../../../src/workspace/sink.js';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { installedBin } from '../../pack/installed.js';
import { unusedTarball } from '../../cli/tarball.js';

const service = { root: '.', outbox: 'src/outbox' };
const record = 'src/outbox/.generated.json';
const opener = 'src/outbox/relay/open-database.ts';
const parts = 'src/outbox/relay/parts.ts';
let generated = '';

/** A project with outbox, inbox and a relay for RabbitMQ. */
beforeAll(async () => {
  generated = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({
      name: 'parcels',
      dependencies: { typeorm: '^0.3.27', pg: '^8', amqplib: '^0.10' },
    }),
    'src/main.ts':
      "import { DataSource } from 'typeorm';\nexport const source = new DataSource({ type: 'postgres' });\n",
  });
  for (const table of ['outbox', 'inbox'] as const)
    await run((options) => runMigration({ table, ...options }), generated, { write: true });
  await run(runRelay, generated, { write: true, transport: ['amqplib'] });
});

interface Printed extends ChangeOutcome {
  readonly code: number;
}

async function run(
  command: (options: { readonly cwd: string; readonly format: 'json'; readonly quiet: true }) => Promise<number>,
  cwd: string,
  options: object = {},
): Promise<Printed> {
  let text = '';
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => (text += String(chunk)) !== '');
  try {
    const code = await command({ ...options, cwd, format: 'json', quiet: true });
    return { code, ...(JSON.parse(text) as ChangeOutcome) };
  } finally {
    write.mockRestore();
  }
}

const update = (cwd: string, options: object = { write: true }): Promise<Printed> => run(runUpdate, cwd, options);
const read = (cwd: string, file: string): string => readFileSync(path.join(cwd, file), 'utf8');
const edit = (cwd: string, file: string, change: (text: string) => string): void =>
  writeFileSync(path.join(cwd, file), change(read(cwd, file)));
const filesOf = ({ files }: ChangeOutcome): string[] =>
  files.map(({ path: file, change }) => `${change} ${file}`).sort();

/**
 * The project as an older version would have left it: each file had another text, which was written and recorded. Null: that version did
 * not have the file.
 */
function older(texts: Readonly<Record<string, (text: string) => string | null>>): string {
  const cwd = path.join(temporaryProject({}), 'parcels');
  cpSync(generated, cwd, { recursive: true });
  const workspace = openWorkspace(cwd, { exclude: [] });
  const known = readGenerated(workspace, service);
  if (known === null) throw new Error('nothing was recorded');
  const files = new Map(known.files);
  for (const [file, change] of Object.entries(texts)) {
    const text = change(existsSync(path.join(cwd, file)) ? read(cwd, file) : '');
    const name = path.posix.relative('src/outbox', file);
    if (text === null) {
      rmSync(path.join(cwd, file));
      files.delete(name);
    } else {
      writeFileSync(path.join(cwd, file), text);
      files.set(name, text);
    }
  }
  diskSink(cwd).apply([writeGenerated(workspace, service, { ...known, files })]);
  return cwd;
}

const olderLimit = (text: string): string => text.replace('max: 2 ', 'max: 100 ');
const ownLimit = (text: string): string => text.replace('max: 100 ', 'max: 200 ');
const ownEdit = (text: string): string => text.replace('await connect(database);', 'await connect(database, retries);');

describe('outboxify update', () => {
  it('has nothing to do where code and templates are of one version, whatever was edited', async () => {
    const cwd = older({});
    edit(cwd, opener, ownEdit);
    expect(await update(cwd)).toEqual({ code: 0, outcome: 'nothing-to-do', reasons: [], files: [], patch: '' });
  });

  it('brings a newer template in and keeps the edits of the user; first as a patch that git applies', async () => {
    const cwd = older({ [opener]: olderLimit, [parts]: (text) => `// An older one.\n${text}` });
    edit(cwd, opener, ownEdit);
    const dry = await update(cwd, {});
    expect([dry.code, dry.outcome, dry.reasons, filesOf(dry)]).toEqual([
      0,
      'dry-run',
      [],
      [`modified ${opener}`, `modified ${parts}`],
    ]);
    expect(read(cwd, opener)).toContain('max: 100 ');
    const patched = path.join(temporaryProject({}), 'patched');
    cpSync(cwd, patched, { recursive: true });
    execFileSync('git', ['apply', '-'], { cwd: patched, input: dry.patch });

    const written = await update(cwd);
    expect([written.code, written.outcome, filesOf(written)]).toEqual([
      0,
      'written',
      [`modified ${record}`, `modified ${opener}`, `modified ${parts}`],
    ]);
    expect(read(cwd, opener)).toBe(ownEdit(read(generated, opener)));
    expect(read(cwd, parts)).toBe(read(generated, parts));
    expect(read(patched, opener)).toBe(read(cwd, opener));
    expect(await update(cwd)).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('puts both between markers where the user has changed the same lines, names the place, and asks until it is resolved', async () => {
    const cwd = older({ [opener]: olderLimit });
    edit(cwd, opener, ownLimit);
    const line =
      read(cwd, opener)
        .split('\n')
        .findIndex((text) => text.includes('max: 200 ')) + 1;
    const conflict = {
      code: 1,
      reasons: [{ code: 'conflict', message: expect.stringContaining(`${opener}:${line} `) as string }],
    };
    expect(await update(cwd, {})).toMatchObject({ outcome: 'dry-run', ...conflict });
    expect(await update(cwd)).toMatchObject({ outcome: 'written', ...conflict });
    expect(read(cwd, opener)).toMatch(/<<<<<<< yours\n.*max: 200 .*\n=======\n.*max: 2 .*\n>>>>>>> outboxify \d/);
    expect(await update(cwd)).toMatchObject({ outcome: 'nothing-to-do', ...conflict });
    edit(cwd, opener, (text) => text.replace(/<<<<<<< yours\n|=======[^]*>>>>>>> .*\n/g, ''));
    expect(await update(cwd)).toMatchObject({ code: 0, outcome: 'nothing-to-do', reasons: [] });
    expect(read(cwd, opener)).toContain('max: 200 ');
  });

  it('takes a file that was only formatted, or has other line ends, for one without edits; and leaves CRLF as it is', async () => {
    const cwd = older({ [opener]: olderLimit, [parts]: (text) => text.replace('/**', '/** Older.') });
    const { format } = await import('prettier');
    const formatted = await format(read(cwd, opener), { parser: 'typescript', semi: false, printWidth: 60 });
    writeFileSync(path.join(cwd, opener), formatted);
    edit(cwd, parts, (text) => text.replaceAll('\n', '\r\n'));
    expect(await update(cwd)).toMatchObject({ code: 0, reasons: [] });
    expect(read(cwd, opener)).toBe(read(generated, opener));
    expect(read(cwd, parts)).toBe(read(generated, parts).replaceAll('\n', '\r\n'));
  });

  it("keeps routes, publishers and their settings that are the project's own", async () => {
    const [routes, publishers] = ['src/outbox/routes.ts', 'src/outbox/relay/publishers.ts'];
    const cwd = older({
      [routes]: (text) => text.replace('Where the relay sends', 'The place of'),
      [publishers]: (text) => text.replace('/** The publishers', '/** All publishers'),
    });
    edit(cwd, routes, (text) =>
      text.replace('routes = {}', "routes = {\n  'parcel.sent': { transport: 'amqp', queue: 'sent' },\n}"),
    );
    edit(cwd, publishers, (text) => text.replace("setting('AMQP_URL'", "setting('RABBIT_URL'"));
    expect(await update(cwd)).toMatchObject({ code: 0, reasons: [] });
    expect(read(cwd, routes)).toBe(
      read(generated, routes).replace(
        'routes = {}',
        "routes = {\n  'parcel.sent': { transport: 'amqp', queue: 'sent' },\n}",
      ),
    );
    expect(read(cwd, publishers)).toBe(
      read(generated, publishers).replace("setting('AMQP_URL'", "setting('RABBIT_URL'"),
    );
  });

  it('writes files that are new, takes those away that are not needed any more, and leaves the edited ones', async () => {
    const [gone, edited] = ['src/outbox/relay/gone.ts', 'src/outbox/relay/edited.ts'];
    const cwd = older({
      [parts]: () => null,
      [gone]: () => 'export const a = 1;\n',
      [edited]: () => 'export const b = 1;\n',
    });
    edit(cwd, edited, (text) => text.replace('1', '2'));
    const outcome = await update(cwd);
    expect(filesOf(outcome)).toEqual([`created ${parts}`, `deleted ${gone}`, `modified ${record}`]);
    expect(outcome).toMatchObject({
      code: 0,
      reasons: [{ code: 'not-needed', message: expect.stringContaining(edited) as string }],
    });
    expect(read(cwd, edited)).toContain('2');
    expect(await update(cwd)).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('does not bring back what the user has deleted, and says so when its template has changed', async () => {
    const cwd = older({ [parts]: (text) => `// Older.\n${text}` });
    for (const file of [parts, 'src/outbox/relay/main.ts']) rmSync(path.join(cwd, file));
    expect(await update(cwd)).toMatchObject({
      code: 0,
      reasons: [{ code: 'deleted', message: expect.stringContaining(parts) as string }],
    });
    expect(existsSync(path.join(cwd, parts))).toBe(false);
  });

  it('finds the code in another folder that the configuration names', async () => {
    const cwd = older({ [opener]: olderLimit });
    edit(cwd, opener, ownEdit);
    mkdirSync(path.join(cwd, 'src/messaging'));
    renameSync(path.join(cwd, 'src/outbox'), path.join(cwd, 'src/messaging/outbox'));
    expect(await update(cwd)).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: [
        { code: 'moved', message: expect.stringContaining("'src/messaging/outbox' has generated code") as string },
      ],
    });
    writeFileSync(
      path.join(cwd, 'outboxify.json'),
      JSON.stringify({ schemaVersion: 1, services: [{ name: 'parcels', root: '.', outbox: 'src/messaging/outbox' }] }),
    );
    await update(cwd);
    expect(read(cwd, 'src/messaging/outbox/relay/open-database.ts')).toBe(ownEdit(read(generated, opener)));
    expect(existsSync(path.join(cwd, 'src/outbox'))).toBe(false);
  });

  it('knows the code of a service by one record, whether commands run in its folder or in that of the workspace', async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({ name: 'depot', workspaces: ['services/*'] }),
      'services/parcels/package.json': JSON.stringify({
        name: '@depot/parcels',
        dependencies: { typeorm: '^0.3.27', pg: '^8', '@nestjs/core': '^11', '@nestjs/microservices': '^11' },
      }),
      'services/parcels/src/main.ts':
        "import { DataSource } from 'typeorm';\nexport const source = new DataSource({ type: 'postgres' });\n",
      'services/parcels/src/parcels.module.ts': 'export class ParcelsModule {}\n',
    });
    const folder = path.join(root, 'services/parcels');
    const migrate = (table: 'outbox' | 'inbox', cwd: string, options: object = {}): Promise<Printed> =>
      run((given) => runMigration({ table, ...given }), cwd, { write: true, ...options });
    await migrate('outbox', root, { tableName: 'parcel_events' });
    await migrate('inbox', folder);
    expect(
      await run(runRelay, folder, { write: true, transport: ['nest'], module: 'src/parcels.module.ts#ParcelsModule' }),
    ).toMatchObject({ outcome: 'written' });
    expect(read(folder, 'src/outbox/runtime-settings.ts')).toContain("outbox: 'parcel_events'");
    const records = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((file) =>
      file.includes('generated'),
    );
    expect(records).toEqual(['services/parcels/src/outbox/.generated.json']);
    for (const cwd of [root, folder])
      expect(await update(cwd)).toEqual({ code: 0, outcome: 'nothing-to-do', reasons: [], files: [], patch: '' });
    expect(await run(runRelay, root, { write: true, transport: ['nest'] })).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('leaves a file alone that it has no record of, and says what to do where it has none at all', async () => {
    const cwd = older({});
    const workspace = openWorkspace(cwd, { exclude: [] });
    const known = readGenerated(workspace, service);
    if (known === null) throw new Error('nothing was recorded');
    diskSink(cwd).apply([
      writeGenerated(workspace, service, {
        ...known,
        files: new Map([...known.files].filter(([name]) => !/^relay\/(?:captured-routes|open-database)/.test(name))),
      }),
    ]);
    edit(cwd, opener, () => '// ours\n');
    expect(await update(cwd)).toMatchObject({
      code: 0,
      files: [{ path: record }],
      reasons: [{ code: 'not-recorded', message: expect.stringContaining(opener) as string }],
    });
    expect(read(cwd, opener)).toBe('// ours\n');
    rmSync(path.join(cwd, record));
    await expect(update(cwd)).rejects.toMatchObject({ code: 'nothing-generated', hint: expect.any(String) as string });
  });

  it('brings the trace context to code that was written without it, as migration says', async () => {
    const cwd = older({});
    edit(cwd, opener, ownEdit);
    const migrate = (options: object) => runMigration({ table: 'outbox', traceparent: true, ...options });
    expect((await run(migrate, cwd, { write: true })).reasons).toContainEqual({
      code: 'code-without-trace',
      message: expect.stringContaining("run 'outboxify update --service parcels --write'"),
    });
    expect(await update(cwd)).toMatchObject({ code: 0, reasons: [] });
    expect(read(cwd, 'src/outbox/runtime-settings.ts')).toContain('traceparent: true');
    expect(read(cwd, opener)).toBe(ownEdit(read(generated, opener)));
  });

  it('is what relay and status ask for beside the code of an earlier version, and not by reason of an edit', async () => {
    const cwd = older({ [opener]: olderLimit });
    edit(cwd, record, (text) => text.replace(/"version": ".*"/, '"version": "0.12.1"'));
    const relay = (): Promise<Printed> => run(runRelay, cwd, { write: true, transport: ['kafkajs'] });
    const readNote = async (): Promise<string> => (await outboxify(['status'], { cwd })).stderr;
    await expect(relay()).rejects.toMatchObject({
      code: 'older-code',
      hint: expect.stringContaining('update --write'),
    });
    expect(await readNote()).toContain('outboxify update --write');
    await update(cwd);
    edit(cwd, opener, ownEdit);
    expect(await readNote()).not.toContain('outboxify update');
    expect(filesOf(await relay())).toContain('modified src/outbox/relay/publishers.ts');
    expect(await update(cwd)).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('leaves each file whole, old or new, when it is killed between two of them, and is done by the next run', async () => {
    const changed = [opener, parts, 'src/outbox/routes.ts'];
    const cwd = older(Object.fromEntries(changed.map((file) => [file, (text: string) => `// Older.\n${text}`])));
    for (const file of changed) edit(cwd, file, (text) => `${text}// Ours.\n`);
    const before = new Map(changed.map((file) => [file, read(cwd, file)]));
    const killer = `import fs from 'node:fs'; import { syncBuiltinESMExports } from 'node:module';
      const rename = fs.renameSync; let left = 2;
      fs.renameSync = (from, to) => { if (left-- === 0) process.kill(process.pid, 'SIGKILL'); rename(from, to); };
      syncBuiltinESMExports();`;
    const { signal } = spawnSync(
      process.execPath,
      ['--import', `data:text/javascript,${encodeURIComponent(killer)}`, installedBin(), 'update', '--write'],
      { cwd },
    );
    expect(signal).toBe('SIGKILL');
    const wanted = (file: string): string => `${read(generated, file)}// Ours.\n`;
    expect(
      changed
        .map((file) =>
          read(cwd, file) === wanted(file) ? 'new' : read(cwd, file) === before.get(file) ? 'old' : 'broken',
        )
        .sort(),
    ).toEqual(['new', 'new', 'old']);
    expect(await update(cwd)).toMatchObject({ code: 0, reasons: [] });
    for (const file of changed) expect(read(cwd, file)).toBe(wanted(file));
    expect(readdirSync(path.join(cwd, 'src/outbox')).filter((name) => name.endsWith('.ts'))).toEqual(
      readdirSync(path.join(generated, 'src/outbox')).filter((name) => name.endsWith('.ts')),
    );
  });
});
