// Formats the classes in packages/runtime-php and templates/symfony with Prettier's PHP plugin, which is installed into a temporary folder.
// `--check` only lists the files that would change. Prettier wraps neither comments nor strings; a test checks their length.
import { execSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const files = ['packages/runtime-php/src', 'templates/symfony'].flatMap((folder) =>
  readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => path.join(folder, name)),
);
const tools = mkdtempSync(path.join(tmpdir(), 'format-php-'));
const problems = [];
try {
  execSync('npm install --prefix . --ignore-scripts --loglevel=error prettier@3.10.3 @prettier/plugin-php@0.25.0', { cwd: tools });
  const { format } = await import(pathToFileURL(path.join(tools, 'node_modules/prettier/index.mjs')).href);
  const plugins = [path.join(tools, 'node_modules/@prettier/plugin-php/src/index.mjs')];
  const options = { plugins, parser: 'php', phpVersion: '8.0', tabWidth: 4, printWidth: 120, singleQuote: true };
  for (const name of files.filter((each) => /[A-Z]\w+\.php$/.test(each))) {
    const before = readFileSync(path.join(root, name), 'utf8');
    const after = await format(before, options);
    // The plugin also drops brackets that matter: `new (self::NAME)()`, `($a = $b)()`, `($a ? $b : $c) ?: $d`.
    if (after.split('(').length < before.split('(').length) problems.push(`${name} would lose brackets. Write it without them.`);
    else if (after !== before && process.argv.includes('--check')) problems.push(`${name} is not formatted.`);
    else if (after !== before) writeFileSync(path.join(root, name), after);
  }
} finally {
  rmSync(tools, { recursive: true, force: true });
}
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
