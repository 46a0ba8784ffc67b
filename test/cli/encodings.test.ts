import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { encodingProblems } from '../../src/editing/encoding.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { connectedProject, orderProject } from './project.js';

const file = 'src/order.service.ts';
const source = `// Bestellungen für Köln\n${orderProject[file]}`;
const rewrite = ['rewrite', 'OrderService.place', '--to', 'dual-publish'];

/** Gives import lines another terminator than the rest. */
const mixed =
  (imports: string, rest: string, names = 'Order|Repository') =>
  (text: string) =>
    Buffer.from(
      text.replace(
        /.*\n/g,
        (line) => line.slice(0, -1) + (new RegExp(`^import { (?:${names}) }`).test(line) ? imports : rest),
      ),
    );

type Formats = Record<string, (text: string) => Buffer>;

/** By what the refusal says of each. */
const refused: Formats = {
  'Latin-1': (text) => Buffer.from(text, 'latin1'),
  'UTF-16LE': (text) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
  'a CR alone': (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'lines that end with a CR': mixed('\r', '\n', 'Repository'),
};

const formats: Formats = {
  'UTF-8 with a byte order mark': (text) => Buffer.from(`\uFEFF${text}`),
  'some LF among CRLF': mixed('\n', '\r\n'),
  'some CRLF among LF': mixed('\r\n', '\n'),
};

async function projectWith(bytes: Buffer) {
  const cwd = temporaryProject({ ...connectedProject, [file]: bytes });
  await outboxify(['migration', 'outbox', '--write'], { cwd });
  return { cwd, read: () => readFileSync(path.join(cwd, file)) };
}

async function scanOf(cwd: string): Promise<string> {
  return (await outboxify(['scan'], { cwd })).stdout.replace(/[\d.]+ s\./, '');
}

const clean = await projectWith(Buffer.from(source));
const cleanScan = await scanOf(clean.cwd);
await outboxify([...rewrite, '--write'], { cwd: clean.cwd });
const rewritten = clean.read().toString();

describe.each(Object.entries(formats))('a source file in %s', (_, save) => {
  test('is scanned and rewritten like a clean one, keeps its format, and is restored by undo', async () => {
    const { cwd, read } = await projectWith(save(source));
    expect(await scanOf(cwd)).toBe(cleanScan);
    expect(await outboxify([...rewrite, '--write'], { cwd })).toMatchObject({ code: 0 });
    expect(rewritten).toContain('store(');
    expect(read().toString('latin1')).toBe(save(rewritten).toString('latin1'));
    await outboxify(['rewrite', 'OrderService.place', '--undo', '--write'], { cwd });
    expect(read()).toEqual(save(source));
  });

  test('gets a readable patch that git applies', async () => {
    const { cwd, read } = await projectWith(save(source));
    const { stdout } = await outboxify(rewrite, { cwd });
    expect(stdout).toMatch(/\+ +await orderPlacedEvent\.store\(/);
    execFileSync('git', ['apply'], { cwd, input: stdout, stdio: 'pipe' });
    expect(read()).toEqual(save(rewritten));
  });
});

test.each(Object.entries(refused))(
  'a file with %s is scanned like a clean one, and not rewritten',
  async (name, save) => {
    const { cwd, read } = await projectWith(save(source));
    expect(await scanOf(cwd)).toBe(cleanScan);
    const { code, stdout } = await outboxify([...rewrite, '--write'], { cwd });
    expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringContaining('Refused (file-encoding)') });
    expect(stdout).toMatch(new RegExp(`'${file}' .*${name}.* Save the file as UTF-8`));
    expect(read()).toEqual(save(source));
  },
);

test('a destination is not copied from a Latin-1 file into the routes', () => {
  const cwd = temporaryProject({ 'names.php': Buffer.from("<?php const NAME = 'bestätigt';", 'latin1') });
  const workspace = openWorkspace(cwd, { exclude: [] });
  const copy = { file: 'routes.php', before: null, after: workspace.read('names.php') };
  expect(encodingProblems(workspace, ['names.php'], [copy])).toMatchObject([{ code: 'file-encoding' }]);
  expect(encodingProblems(workspace, ['names.php'], [{ ...copy, after: "<?php 'bestätigt';" }])).toEqual([]);
});

test('the configuration and .gitignore are read in UTF-16, as PowerShell saves them', async () => {
  const utf16 = refused['UTF-16LE']!;
  const cwd = temporaryProject({ ...orderProject, 'src/copy.ts': source, '.gitignore': utf16('copy.ts\n') });
  writeFileSync(path.join(cwd, 'outboxify.json'), utf16(`{ "schemaVersion": 1, "exclude": ["${file}"] }\n`));
  expect(await outboxify(['scan'], { cwd })).toMatchObject({ code: 0 });
});
