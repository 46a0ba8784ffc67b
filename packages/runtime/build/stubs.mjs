// Jest before 28 and webpack 4 ignore `exports`, and look for `scope.js` in the package's root. While the package is packed,
// each path that it exports has a file there that leads to the one in dist/. `--remove` takes those away again.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const internalFolders = readdirSync('src');
const modules = readdirSync('dist', { recursive: true })
  .map((file) => file.replaceAll('\\', '/'))
  .filter((file) => /^[^.]+\.js$/.test(file) && !internalFolders.includes(file.split('/')[0]));

for (const file of modules) {
  if (process.argv.includes('--remove')) {
    rmSync(file.split('/')[0], { recursive: true, force: true });
    continue;
  }
  const up = '../'.repeat(file.split('/').length - 1) || './';
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `module.exports = require('${up}dist/${file}');\n`);
}
