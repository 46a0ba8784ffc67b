import { packRuntime } from '../../../src/workspace/pack-runtime.js';
import { tarball } from '../../cli/tarball.js';

/** Puts the runtime's tarball into a folder, unless it is there. */
export async function copyPackedRuntime(folder: string): Promise<void> {
  await packRuntime(folder, tarball);
}
