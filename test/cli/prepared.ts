import { copyOfProject, temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const originals = new Map<string, Promise<string>>();

/** A copy of the project with these files after these commands, which run once for each test file. */
export async function preparedProject(
  files: Readonly<Record<string, string>>,
  commands: readonly (readonly string[])[],
): Promise<string> {
  const key = JSON.stringify([files, commands]);
  const prepare = async (): Promise<string> => {
    const cwd = temporaryProject(files);
    for (const args of commands) await outboxify(args, { cwd });
    return cwd;
  };
  const original = originals.get(key) ?? prepare();
  originals.set(key, original);
  return copyOfProject(await original);
}
