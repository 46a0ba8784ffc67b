import { createRequire } from 'node:module';
import type * as DockerfileAst from 'dockerfile-ast';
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

export function parseStages(text: string): Dockerfile['stages'] {
  // Loaded on first use, since many runs meet no Dockerfile.
  const { DockerfileParser } = createRequire(import.meta.url)('dockerfile-ast') as typeof DockerfileAst;
  const lineStarts = [0, ...text.matchAll(/\n/g).map(({ index }) => index + 1)];
  const stages: Instruction[][] = [];
  const defaults = new Map<string, string>();
  for (const instruction of DockerfileParser.parse(text).getInstructions()) {
    const keyword = instruction.getKeyword();
    const flags = (instruction as Partial<DockerfileAst.ModifiableInstruction>).getFlags?.() ?? [];
    // The parser's own expansion leaves out flags, and the variables that a stage inherits.
    const rest = [...flags, ...instruction.getArguments().map((word) => word.getValue())]
      .join(' ')
      .replace(/\$\{?(\w+)\}?/g, (variable, name: string) => defaults.get(name) ?? variable)
      .trim();
    const [, name, value] = (['ARG', 'ENV'].includes(keyword) ? /^(\w+)[= ]["']?([^"'\s]*)/.exec(rest) : null) ?? [];
    if (name !== undefined && value !== undefined) defaults.set(name, value);
    if (keyword === 'FROM') stages.push([]);
    stages.at(-1)?.push({ keyword, rest, start: lineStarts[instruction.getRange().start.line] ?? 0 });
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
