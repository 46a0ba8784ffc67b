// Finds versions of Node other than the one that runs the tests.
import path from 'node:path';
import { fromCondaForge } from './conda-forge.mjs';
import { installKept } from './npm-packages.mjs';

const stop = async () => undefined;

/** Returns a Node such as `12.22` or `20`. Its `url` is the path of the program. */
export async function findNode(version) {
  const folder = await fromCondaForge(`node-${version}`, `nodejs=${version}`);
  if (folder === null) throw new Error(`Node ${version} is not here: install micromamba`);
  return { url: path.join(folder, 'bin', 'node'), stop };
}

/** Returns the oldest Node that the runtime supports. conda-forge and Debian lack it, so it is the build that npm's package `node` installs. */
export async function findOldestNode() {
  const name = `node-${process.platform}-${process.arch}`;
  return { url: path.join(await installKept([`${name}@12.17.0`]), 'node_modules', name, 'bin', 'node'), stop };
}
