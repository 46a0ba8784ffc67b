// What a project needs so that git and its image have the tarball of the run time's package.
import path from 'node:path';
import { usualLineEnd } from '../../core/line-ends.js';
import { findDockerfile, type Instruction } from '../../workspace/dockerfile.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Returns the edits of the Dockerfile and of the ignore files. The tarball lies beside a package.json. */
export function admitTarball(workspace: Workspace, tarball: string): Change[] {
  const [home, name] = [path.posix.dirname(tarball), path.posix.basename(tarball)];
  const ignoreFiles = foldersUp(home).flatMap((folder) => [
    ...unignore(workspace, joinPath(folder, '.gitignore'), name),
    ...unignore(workspace, joinPath(folder, '.dockerignore'), path.posix.relative(folder, tarball)),
  ]);
  return [...copyIntoImage(workspace, home, name), ...ignoreFiles];
}

/** Returns the tarballs that these changes make a package.json depend on, as `migration` packs them. */
export function listNewTarballs(changes: readonly Change[]): string[] {
  const find = (text: string | null): string | undefined =>
    /"file:(outboxify-runtime-[^"/]+\.tgz)"/.exec(text ?? '')?.[1];
  return changes.flatMap(({ file, before, after }) => {
    const name = path.posix.basename(file) === 'package.json' && find(before) === undefined ? find(after) : undefined;
    return name === undefined ? [] : [joinPath(file, '..', name)];
  });
}

function unignore(workspace: Workspace, file: string, pattern: string): Change[] {
  const before = workspace.read(file) ?? '';
  if (!/^\uFEFF?(?:\*\*\/|\/)?\*+(?:\.tgz)?\s*$/m.test(before) || before.includes(`!${pattern}`)) return [];
  const end = usualLineEnd(before);
  return [{ file, before, after: `${before}${before.endsWith('\n') ? '' : end}!${pattern}${end}` }];
}

const install = /\b(?:p?npm (?:\S+ )*?(?:ci|i|install)|yarn)\b/;

/** Most images install from package.json alone, before they copy the rest. */
function copyIntoImage(workspace: Workspace, home: string, name: string): Change[] {
  const dockerfile = findDockerfile(workspace, home);
  if (dockerfile === null || dockerfile.text.includes(name)) return [];
  const { file, text: before, stages } = dockerfile;
  const folders = [home, path.posix.relative(path.posix.dirname(file), home) || '.'];
  const installs = ({ keyword, rest }: Instruction): boolean => keyword === 'RUN' && install.test(rest);
  const lines = stages.flatMap((stage) =>
    stage.slice(0, stage.findLastIndex(installs) + 1).flatMap((instruction) => {
      const line = toCopyOfTarball(instruction, folders, name);
      return line === null ? [] : [{ at: instruction.start, line }];
    }),
  );
  const end = usualLineEnd(before);
  const after = lines.reduceRight((text, { at, line }) => text.slice(0, at) + line + end + text.slice(at), before);
  return lines.length === 0 ? [] : [{ file, before, after }];
}

/** For an instruction that copies the package.json of one of these folders, returns one that puts the tarball beside it. */
function toCopyOfTarball({ keyword, rest }: Instruction, folders: readonly string[], name: string): string | null {
  if (keyword !== 'COPY' && keyword !== 'ADD') return null;
  const flags = rest.match(/(?<=^|\s)--\S+/g) ?? [];
  const words = rest.replace(/(?<=^|\s)--\S+/g, '').match(/[^\s"[\],]+/g) ?? [];
  const target = words.pop() ?? '';
  const isOfStage = flags.some((flag) => flag.startsWith('--from='));
  const isManifest = (word: string): boolean =>
    /^(?:package\*?(?:\.json)?\*?|\*\.json)$/.test(path.posix.basename(word)) &&
    (isOfStage || folders.includes(joinPath('.', path.posix.dirname(word))));
  const source = words.find(isManifest);
  if (source === undefined) return null;
  const folder =
    target.replace(/(?<=^|\/)package\.json$/, '').replace(/\/$/, '') || (target.startsWith('/') ? '' : '.');
  // ADD would unpack it.
  return ['COPY', ...flags, joinPath(path.posix.dirname(source), name), `${folder}/`].join(' ');
}
