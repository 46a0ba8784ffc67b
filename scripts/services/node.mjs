// Finds a Node that can run TypeScript files, which Node 20 cannot.
import module from 'node:module';
import path from 'node:path';
import { fromCondaForge } from './conda-forge.mjs';

const stop = async () => undefined;

/** Its `url` is the path of the program. */
export async function findStrippingNode() {
  if ('stripTypeScriptTypes' in module) return { url: process.execPath, stop };
  const folder = await fromCondaForge('node-22', 'nodejs=22');
  if (folder === null) throw new Error('Node 22.13 or later is not here: run the tests with it, or install micromamba');
  return { url: path.join(folder, 'bin', 'node'), stop };
}
