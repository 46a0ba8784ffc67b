import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { idleCommentProblems } from '../../src/plan/idle-comments.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

await loadPhpParser();

const LEAVE = 'outboxify-ignore lost-event: the night shift counts again';
const [WRITE, COUNT, LABEL] = [
  `await pool.query('INSERT INTO crates VALUES (1)');`,
  `await jobs.add('count', {});`,
  `await jobs.add('label', {});`,
];

const files = (code: string): Record<string, string> => ({
  'package.json': '{ "dependencies": { "bullmq": "5", "pg": "8" } }',
  'src/crates.ts': `import { Queue } from 'bullmq';\nimport { Pool } from 'pg';\nconst pool = new Pool(), jobs = new Queue('crates');\n${code}\n`,
});

/** Returns the jobs that are left, and what `check` says of the comments. */
function scan(project: Record<string, string>) {
  const { findings, idleComments = [] } = analyse(memoryWorkspace(project), defaultConfig).result;
  expect(findings).not.toEqual([]);
  return {
    left: findings.flatMap(({ ignored, publish }) => (ignored ? (publish.job ?? publish.destination) : [])),
    said: idleCommentProblems(idleComments).map(({ message, fix }) => `${message} ${fix}`),
  };
}

describe('where the comment stands', () => {
  const body = `{\n${WRITE}\n${COUNT}\n${LABEL}\n}`;

  test.each([
    ['above a function', `// ${LEAVE}\nexport async function pack() ${body}`],
    ['above a constant', `/* ${LEAVE} */\nexport const pack =\n  async () => ${body};`],
    ['above a doc comment', `// ${LEAVE}\n/** Packs. */\nexport async function pack() ${body}`],
    ['in a doc comment', `/**\n * Packs.\n * ${LEAVE}\n */\nexport async function pack() ${body}`],
    ['above decorators', `export class Dock {\n// ${LEAVE}\n@Open({\n})\nasync pack() ${body} }`],
    ['among decorators', `export class Dock {\n@Open()\n// ${LEAVE}\n@Timed()\nasync pack() ${body} }`],
    ['behind the head', `export async function pack() { // ${LEAVE}\n${body} }`],
    ['above a route', `// ${LEAVE}\napp.post(\n'/crates',\nasync () => ${body});`],
    ['above a property', `export const dock = {\n// ${LEAVE}\npack: async () => ${body} };`],
    ['with CRLF', `// ${LEAVE}\r\nexport async function pack() ${body}`],
  ])('%s, it leaves the whole handler', (_, code) => {
    expect(scan(files(code))).toEqual({ left: ['count', 'label'], said: [] });
  });

  test.each([
    ['above a publish', `// ${LEAVE}\n${COUNT}\n${LABEL}`],
    ['behind a publish', `${COUNT} // ${LEAVE}\n${LABEL}`],
    ['behind its last line', `await jobs.add('count', {\n}); // ${LEAVE}\n${LABEL}`],
    ['above the call of a helper', `// ${LEAVE}\nawait count();\n${LABEL}`],
    ['in a list', `await Promise.all([\n// ${LEAVE}\njobs.add('count', {}),\njobs.add('label', {})]);`],
  ])('%s, it leaves only that one', (_, code) => {
    const helper = `async function count() { ${COUNT} }`;
    expect(scan(files(`${helper}\nexport async function pack() {\n${WRITE}\n${code}\n}`))).toEqual({
      left: ['count'],
      said: [],
    });
  });

  test('one kind is enough for a handler that has both', () => {
    const code = `// ${LEAVE}\nexport async function pack() {\n${COUNT}\n${WRITE}\n${LABEL}\n}`;
    expect(scan(files(code)).left).toEqual(['count', 'label']);
  });

  test.each([`'// ${LEAVE}'`, `\`\n// ${LEAVE}\n\``, `\`\${1}\n// ${LEAVE}\n\``])(
    'the text %j is no comment',
    (text) => {
      const code = `export async function pack() {\n${WRITE}\nconst tip = ${text};\n${COUNT}\n}`;
      expect(scan(files(code))).toEqual({ left: [], said: [] });
    },
  );
});

describe('a comment without effect is named', () => {
  const pack = `export async function pack() {\n${WRITE}\n${COUNT}\n}`;

  test.each([
    [`// outboxify-ignore lost-event\n${pack}`, 'gives no reason'],
    [`/* outboxify-ignore lost-event: */\n${pack}`, 'gives no reason'],
    [`// outboxify-ignore: it is fine\n${pack}`, 'names no rule'],
    [`// outboxify-ignore lost-evnet: fine\n${pack}`, "'lost-evnet' is no rule. Write 'outboxify-ignore lost-event:"],
    [`// outboxify-ignore phantom-event: fine\n${pack}`, "is a 'lost-event'"],
    [`// ${LEAVE}\nexport function idle() {}\n${pack}`, 'no open dual write'],
    [pack.replace(/}$/, `// ${LEAVE}\n}`), 'no open dual write'],
    [`async function count() {\n// ${LEAVE}\n${COUNT}\n}\n${pack.replace(COUNT, 'await count();')}`, 'no open dual'],
    [`// ${LEAVE}\nexport class Dock { async a() { ${WRITE} ${COUNT} } async b() { ${WRITE} ${LABEL} } }`, 'several'],
  ])('%j', (code, said) => {
    expect(scan(files(code))).toEqual({ left: [], said: [expect.stringContaining(said)] });
  });

  test('also in a file that no longer publishes, but not if it is for another rule', () => {
    const other = `// ${LEAVE}\nexport function idle() {}\n// outboxify-ignore write-outside-inbox: a counter\n`;
    expect(scan({ ...files(pack), 'src/idle.ts': other }).said).toHaveLength(1);
  });
});

describe('in PHP', () => {
  const project = (head: string, lines: string): Record<string, string> => ({
    'composer.json': '{ "autoload": { "psr-4": { "Dock\\\\": "src/" } } }',
    'config/packages/messenger.yaml': `framework: { messenger: { transports: { far: 'amqp://localhost' }, routing: { '*': far } } }`,
    'src/Crane.php': `<?php
namespace Dock;
final class Lifted {}
final class Lowered {}
final class Crane {
    public function __construct(
        private \\Doctrine\\ORM\\EntityManagerInterface $em,
        private \\Symfony\\Component\\Messenger\\MessageBusInterface $bus,
    ) {}
    ${head}
    public function lift(): void {
        $this->em->flush();
        ${lines}
        $this->bus->dispatch(new Lifted());
        $this->bus->dispatch(new Lowered());
    }
}`,
  });

  test.each([
    [`# ${LEAVE}\n#[Slow]`, '', 2],
    [`#[Slow]\n// ${LEAVE}\n/** Lifts. */`, '', 2],
    [`/**\n * ${LEAVE}\n */`, '', 2],
    ['', `# ${LEAVE}`, 1],
    ['', `$tip = '\n// ${LEAVE}';`, 0],
  ])('%j %j', (head, lines, count) => {
    const { left, said } = scan(project(head, lines));
    expect([left.length, said]).toEqual([count, []]);
  });
});

describe('the commands', () => {
  const pack = `export async function pack() {\n${WRITE}\n${COUNT}\n}`;
  const left = (): string => temporaryProject(files(`// ${LEAVE}\n${pack}`));
  const reason = 'the night shift counts again';

  test.each([
    ...['pretty', 'json', 'markdown', 'html', 'sarif', 'github', 'gitlab'].map((format) => `scan --format ${format}`),
    ...['pretty', 'json', 'sarif', 'github', 'gitlab'].map((format) => `check --format ${format}`),
    'rewrite --all',
    'explain pack',
    'status',
  ])('%s passes and lists the reason', async (command) => {
    const { stdout, code } = await outboxify(command.split(' '), { cwd: left() });
    expect(stdout.replace(/\s+/g, ' ')).toContain(reason);
    expect(code).toBe(0);
  });

  test.each([
    ['scan', 'scan'],
    ['check', 'check'],
    ['rewrite --all', 'all'],
  ])('the JSON of %s fits its schema', async (command, name) => {
    const { stdout } = await outboxify([...command.split(' '), '--format', 'json'], { cwd: left() });
    const schema = readFileSync(path.join(import.meta.dirname, `../../schemas/${name}.schema.json`), 'utf8');
    const ajv = new Ajv2020({ strict: false });
    expect(ajv.validate(JSON.parse(schema), JSON.parse(stdout)), ajv.errorsText()).toBe(true);
  });

  test('SARIF has a suppression', async () => {
    const { stdout } = await outboxify(['scan', '--format', 'sarif'], { cwd: left() });
    expect(JSON.parse(stdout).runs[0].results).toMatchObject([
      { level: 'note', suppressions: [{ kind: 'inSource', justification: reason }] },
    ]);
  });

  test('the checklist lists it without a step', async () => {
    const cwd = left();
    await outboxify(['plan'], { cwd });
    const plan = readFileSync(path.join(cwd, 'OUTBOX-MIGRATION.md'), 'utf8');
    expect(plan).toContain(reason);
    expect(plan).not.toContain('rewrite pack');
  });

  test('it is still rewritten by name, with a word on the comment', async () => {
    const cwd = left();
    await outboxify(['init'], { cwd });
    await outboxify(['migration', 'outbox', '--tool', 'sql', '--write'], { cwd });
    const { stdout, stderr } = await outboxify(['rewrite', 'pack', '--to', 'dual-publish', '--write'], { cwd });
    expect(stdout + stderr).toContain('remove this comment');
    expect((await outboxify(['check'], { cwd })).stdout).toContain('ignore-unused');
  });

  test('a baseline neither misses it nor takes it up', async () => {
    const cwd = temporaryProject(files(pack));
    const edit = (code: string): void =>
      writeFileSync(path.join(cwd, 'src/crates.ts'), files(code)['src/crates.ts'] ?? '');
    await outboxify(['check', '--update-baseline'], { cwd });
    edit(`// ${LEAVE}\n${pack}`);
    expect((await outboxify(['check'], { cwd })).stdout).toContain('No problem');
    await outboxify(['check', '--update-baseline'], { cwd });
    edit(pack);
    expect((await outboxify(['check'], { cwd })).code).toBe(1);
  });
});
