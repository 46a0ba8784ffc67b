// Most images install from composer.json and composer.lock alone, before they copy the rest. The bundle has to be there too.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { matchesGlob } from '../../core/glob.js';
import { usualLineEnd } from '../../core/line-ends.js';
import { bundleFolder } from '../../workspace/bundle.js';
import { isDockerfile, parseStages } from '../../workspace/dockerfile.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import { listRepositoryFiles } from '../../workspace/repository-files.js';
import type { Change } from '../../workspace/sink.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { readTransfers, type Transfer } from '../package/image-files.js';
import { ignoreFileNames, unignore } from '../package/tarball.js';

const { basename, dirname, relative } = path.posix;

/** Returns the edits of Dockerfiles and ignore files. Set-up also says which line any other build needs. */
export function planImages(workspace: Workspace, { root }: ServiceConfig): readonly Change[] {
  const dockerfiles = listRepositoryFiles(workspace).filter((file) => !isBeside(file) && isDockerfile(file));
  const edits = dockerfiles.flatMap((file) => {
    const before = workspace.read(file) ?? '';
    // The build context is taken to be the nearest folder in which the source exists.
    const isOwn = (source: string): boolean =>
      foldersUp(dirname(file))
        .map((context) => joinPath(context, dirname(source)))
        .find((folder) => workspace.read(joinPath(folder, 'composer.json')) !== null) === root;
    const after = parseStages(before)
      .flat()
      .flatMap(readTransfers)
      .reduceRight((text, each) => addTransfer(text, each, isOwn), before);
    return after === before ? [] : { file, before, after };
  });
  const exceptions = foldersUp(root).flatMap((folder) =>
    ignoreFileNames.flatMap((name) =>
      unignore(workspace, joinPath(folder, name), relative(folder, joinPath(root, bundleFolder))),
    ),
  );
  return [...edits, ...exceptions];
}

/** Brings the bundle to where a transfer puts the service's composer.json. */
function addTransfer(text: string, transfer: Transfer, isOwn: (source: string) => boolean): string {
  const { sources, target, from, flags, start, isMount } = transfer;
  const manifest = sources.find(
    (each) => basename(each).startsWith('composer') && matchesGlob('composer.json', basename(each)) && isOwn(each),
  );
  if (manifest === undefined || from !== undefined) return text;
  const source = joinPath(dirname(manifest), bundleFolder);
  const folder = target.endsWith('composer.json') ? dirname(target) : target;
  const destination = joinPath(folder, flags.includes('--parents') ? source : bundleFolder);
  const [head, tail, end] = [text.slice(0, start), text.slice(start), usualLineEnd(text)];
  if (isMount)
    return (
      head + tail.replace(/(?=--mount)/, () => `--mount=type=bind,source=${source},target=${destination} \\${end}    `)
    );
  // As they are written, with their variables.
  const kept = /^\s*\w+((?:[\s\\]+--\S+)*)/.exec(tail)?.[1]?.match(/--(?:link|chown)\S*/g) ?? [];
  const line = ['COPY', ...kept, source, destination].join(' ');
  return head.includes(line, head.search(/^FROM\b(?![^]*^FROM\b)/im)) ? text : head + line + end + tail;
}
