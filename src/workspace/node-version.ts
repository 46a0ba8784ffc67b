import { findDockerfile } from './dockerfile.js';
import { readObject, toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import { toFound, type FoundVersion } from './versions.js';
import type { Workspace } from './workspace.js';

const codeNames: Readonly<Record<string, string>> = {
  argon: '4',
  boron: '6',
  carbon: '8',
  dubnium: '10',
  erbium: '12',
  fermium: '14',
  gallium: '16',
  hydrogen: '18',
  iron: '20',
  jod: '22',
};

/** Returns what `engines`, the file of a version manager and the Dockerfile each say of the Node that a service runs on. */
export function findNodeVersions(workspace: Workspace, root: string): readonly FoundVersion[] {
  const nearest = (read: (folder: string) => FoundVersion | null): FoundVersion[] =>
    foldersUp(root)
      .flatMap((folder) => read(folder) ?? [])
      .slice(0, 1);
  const readPin = (file: string): FoundVersion | null =>
    parseTag(/^\s*([^\s#]+)/m.exec(workspace.read(file) ?? '')?.[1], file);
  const readEngines = (file: string): FoundVersion | null =>
    toFound(toObject(readObject(workspace, file)['engines'])['node'], file);
  return [
    ...readImage(workspace, root),
    ...nearest((folder) => readPin(joinPath(folder, '.nvmrc')) ?? readPin(joinPath(folder, '.node-version'))),
    ...nearest((folder) => readEngines(joinPath(folder, 'package.json'))),
  ];
}

/** An earlier stage may only build a front end, so the last one with Node counts. */
function readImage(workspace: Workspace, root: string): FoundVersion[] {
  const { file = '', stages = [] } = findDockerfile(workspace, root) ?? {};
  const tag = stages
    // A company's own image may have its own version first, as in `acme/node:3.0.8-node24`.
    .map(([from]) => /(?:^|[\s/-])node(?:js)?:(?:[\w.]+-node(?=\d))?([\w.]+)/.exec(from?.rest ?? '')?.[1])
    .findLast((each) => each !== undefined);
  return [parseTag(tag, file) ?? []].flat();
}

function parseTag(tag: string | undefined, file: string): FoundVersion | null {
  const name = tag?.toLowerCase().replace(/^lts\//, '') ?? '';
  return toFound(codeNames[name] ?? name, file);
}
