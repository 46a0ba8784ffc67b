// Unpacks packages of another Debian release into a folder. The system's own packages, lists and cache stay as they are.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { run } from './system.mjs';

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';

/**
 * Unpacks the packages, and those of their dependencies that `isWanted` accepts, as `folder/usr/…`.
 * The packages that are built from an `experimental` source package come from the suite of that name.
 * @param {string} folder
 * @param {{ suite: string, experimental?: string, packages: readonly string[], isWanted: (name: string) => boolean }} request
 */
export async function unpackDebianPackages(folder, { suite, experimental, packages, isWanted }) {
  const work = path.join(folder, 'apt');
  for (const name of ['lists/partial', 'cache/archives/partial', 'debs']) mkdirSync(path.join(work, name), { recursive: true });
  const mirror = await findMirror();
  const suites = experimental ? [suite, 'experimental'] : [suite];
  writeFileSync(path.join(work, 'sources.list'), suites.map((name) => `deb [signed-by=${keyring}] ${mirror} ${name} main\n`).join(''));
  writeFileSync(path.join(work, 'preferences'), experimental ? `Package: src:${experimental}\nPin: release a=experimental\nPin-Priority: 990\n` : '');
  const settings = [
    `Dir::Etc::sourcelist=${work}/sources.list`,
    'Dir::Etc::sourceparts=-',
    `Dir::Etc::preferences=${work}/preferences`,
    `Dir::State::lists=${work}/lists`,
    'Dir::State::status=/dev/null',
    `Dir::Cache=${work}/cache`,
    'Dir::Cache::pkgcache=packages.bin',
    'Acquire::Languages=none',
    'Acquire::Retries=3',
    'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false',
  ];
  const debs = path.join(work, 'debs');
  const apt = (...args) => run('apt-get', [...settings.flatMap((each) => ['-o', each]), ...args], { cwd: debs });
  await apt('update', '-qq', '--error-on=any');
  const plan = await apt('install', '--simulate', '--no-install-recommends', ...packages);
  const names = [...plan.matchAll(/^Inst (\S+)/gm)].map(([, name]) => name);
  await apt('download', '-qq', ...names.filter(isWanted));
  for (const file of readdirSync(debs)) await run('dpkg-deb', ['--extract', path.join(debs, file), folder]);
  for (const unused of [work, path.join(folder, 'usr/share/doc')]) rmSync(unused, { recursive: true, force: true });
}

/** Returns the address from which this system gets Debian's main archive. */
async function findMirror() {
  const filters = ['Label: Debian', 'Identifier: Packages'];
  const [mirror] = (await run('apt-get', ['indextargets', '--format', '$(REPO_URI)', ...filters])).split('\n');
  if (!mirror) throw new Error("apt has no package lists of Debian: this needs a Debian system on which 'apt-get update' has run");
  return mirror;
}
