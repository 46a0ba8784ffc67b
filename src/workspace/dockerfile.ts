import { foldersUp, isInFolder, joinPath } from './paths.js';
import { listRepositoryFiles } from './repository-files.js';
import { isBeside, type Workspace } from './workspace.js';

export interface Instruction {
  /** In upper case, such as `COPY`. */
  readonly keyword: string;
  /** Without line continuations, and with the values of `ARG` and `ENV` filled in. */
  readonly rest: string;
  /** The offset of its first line. */
  readonly start: number;
}

export interface Dockerfile {
  readonly file: string;
  readonly text: string;
  /** Each begins with its `FROM`. */
  readonly stages: readonly (readonly Instruction[])[];
}

const DOCKERFILE = /(?:^|[/._-])(?:Docker|Container)file(?:[._-][\w.-]+)?$/i;

export function isDockerfile(file: string): boolean {
  return DOCKERFILE.test(file) && !/\.(?:dockerignore|md|[jt]s)$/.test(file);
}

/** Returns the Dockerfiles anywhere in a service's folder, but for those of other packages. */
export function listDockerfiles(workspace: Workspace, root: string): readonly string[] {
  const isOwn = (file: string): boolean =>
    foldersUp(joinPath(file, '..')).find((folder) => workspace.read(joinPath(folder, 'package.json')) !== null) ===
    root;
  return listRepositoryFiles(workspace).filter(
    (file) => !isBeside(file) && isDockerfile(file) && isInFolder(file, root) && isOwn(file),
  );
}

/** Returns the Dockerfile in a service's folder, or else the nearest above it. */
export function findDockerfile(workspace: Pick<Workspace, 'read'>, root: string): Dockerfile | null {
  for (const file of foldersUp(root).map((folder) => joinPath(folder, 'Dockerfile'))) {
    const text = workspace.read(file);
    if (text !== null) return { file, text, stages: parseStages(text) };
  }
  return null;
}

/** Continued lines may have comments and empty lines between them, and the last may open a here-document. */
const INSTRUCTION =
  /^[ \t\uFEFF]*([a-z]+)[ \t]+((?:.*\\[ \t]*\r?\n(?:[ \t]*(?:#.*)?\r?\n)*)*(?:.*<<-?["']?(\w+)\b[^]*?^\t*\3$|.*))/gim;

export function parseStages(text: string): Dockerfile['stages'] {
  const stages: Instruction[][] = [];
  const defaults = new Map<string, string>();
  for (const match of text.matchAll(INSTRUCTION)) {
    const keyword = (match[1] ?? '').toUpperCase();
    const rest = (match[2] ?? '')
      .replace(/(?<=\n)[ \t]*(?:#.*)?\r?\n/g, '')
      .replace(/\\[ \t]*\r?\n/g, ' ')
      .replace(/\$\{?(\w+)\}?/g, (variable, name: string) => defaults.get(name) ?? variable)
      .trim();
    const [, name, value] = (['ARG', 'ENV'].includes(keyword) ? /^(\w+)[= ]["']?([^"'\s]*)/.exec(rest) : null) ?? [];
    if (name !== undefined && value !== undefined) defaults.set(name, value);
    if (keyword === 'FROM') stages.push([]);
    stages.at(-1)?.push({ keyword, rest, start: match.index });
  }
  return stages;
}

/** Returns the files and folders that a Dockerfile copies, taking `root` for the build context. */
export function listCopiedPaths(workspace: Pick<Workspace, 'read'>, root: string, file: string): readonly string[] {
  return parseStages(workspace.read(file) ?? '')
    .flat()
    .filter(({ keyword, rest }) => ['COPY', 'ADD'].includes(keyword) && !rest.includes('--from='))
    .flatMap(({ rest }) => rest.match(/[^\s"[\],]+/g)?.slice(0, -1) ?? [])
    .filter((word) => !word.startsWith('--'))
    .map((word) => joinPath(root, word.replace(/(?<=^|\/)\*$/, '')));
}
