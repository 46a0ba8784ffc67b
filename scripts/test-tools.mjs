// Installs the packages of test/tools/package.json and links them into the root's node_modules, where the templates,
// the generated code and the optional drivers of Nest and TypeORM look for them. The service tests and the long tests
// call this themselves; before a benchmark, run `npm run test-tools`.
// `--no-links` leaves the root's node_modules alone, for CI to install while the core tests run without these packages.
import { execSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const tools = fileURLToPath(new URL('../test/tools', import.meta.url));
const installed = path.join(tools, 'node_modules');
const rootModules = fileURLToPath(new URL('../node_modules', import.meta.url));

function installPackages() {
  const lock = readFileSync(path.join(tools, 'package-lock.json'), 'utf8');
  const installedLock = path.join(installed, '.installed-lock.json');
  if (!existsSync(installedLock) || readFileSync(installedLock, 'utf8') !== lock) {
    execSync('npm ci --loglevel=error', { cwd: tools, stdio: ['ignore', 'inherit', 'inherit'] });
    writeFileSync(installedLock, lock);
  }
}

/** @returns {void} */
export function installTestTools() {
  installPackages();
  for (const name of packagesIn(installed)) {
    const link = path.join(rootModules, name);
    if (existsSync(link)) continue;
    // A link to a package that has since been removed exists only as a name.
    rmSync(link, { force: true });
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(path.join(installed, name), link, 'junction');
  }
}

/** @type {(folder: string) => string[]} */
function packagesIn(folder) {
  return readdirSync(folder)
    .filter((name) => !name.startsWith('.'))
    .flatMap((name) =>
      name.startsWith('@') ? readdirSync(path.join(folder, name)).map((member) => `${name}/${member}`) : [name],
    );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  if (process.argv.includes('--no-links')) installPackages();
  else installTestTools();
}
