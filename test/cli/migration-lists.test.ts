import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const first = 'class First1700000000000 { async up(queryRunner) {} }';
const esm = { 'src/migrations/1700000000000-First.js': `export ${first}\n` };
const cjs = { 'src/migrations/1700000000000-First.js': `module.exports = ${first};\n` };
const mikro = {
  'node_modules/@mikro-orm/migrations/index.js': 'exports.Migration = class {};',
  'src/migrations/Migration20240101000000.js':
    "const { Migration } = require('@mikro-orm/migrations');\nclass Migration20240101000000 extends Migration { async up() {} }\nmodule.exports = { Migration20240101000000 };\n",
};

/** Returns the output of set-up, and the names in the list as Node then loads it. */
async function setUp(files: Record<string, string>, file: string, text: string) {
  const dependencies = { pg: '*', ...(files === mikro ? { '@mikro-orm/core': '^6.4.0' } : { typeorm: '^0.3.20' }) };
  const manifest = { type: files === esm ? 'module' : 'commonjs', dependencies };
  const cwd = temporaryProject({ 'package.json': JSON.stringify(manifest), ...files, [file]: text });
  const { stdout, stderr } = await outboxify(['migration', 'outbox', '--database', 'postgresql', '--write'], { cwd });
  const load = `import('./${file}').then(({ default: it }) => console.log((it.migrations ?? it).map((each) => each.class ? each.name + '=' + each.class.name : each.name).join()))`;
  return {
    output: stdout + stderr,
    names: execFileSync(process.execPath, ['-e', load], { cwd, encoding: 'utf8' }).trim(),
  };
}

test.each([
  [
    'src/options.js',
    esm,
    "import { First1700000000000 } from './migrations/1700000000000-First.js'\nexport default { migrations: [First1700000000000] }\n",
    /^First\d+,CreateOutbox\d+$/,
  ],
  [
    'src/migrations/index.js',
    cjs,
    "module.exports = [\r\n  require('./1700000000000-First') // users\r\n];\r\n",
    /^First\d+,CreateOutbox\d+$/,
  ],
  [
    'src/list.js',
    mikro,
    "const { Migration20240101000000: A } = require('./migrations/Migration20240101000000');\nmodule.exports = [\n  { name: 'first.js', class: A },\n];\n",
    /^first.js=\w+,(Migration\d+)\.js=\1$/,
  ],
])('the array in %s gets the new migration', async (file, files, text, expected) => {
  const { output, names } = await setUp(files, file, text);
  expect(names, output).toMatch(expected);
  expect(output).not.toMatch(/register-migration|migration-not-listed/);
});

test('an array that is not plain is a to-do', async () => {
  const { output, names } = await setUp(
    cjs,
    'src/list.js',
    "module.exports = [require('./migrations/1700000000000-First'), ...[]];\n",
  );
  expect(names).toBe('First1700000000000');
  expect(output).toContain("'src/list.js' lists the migrations");
});
