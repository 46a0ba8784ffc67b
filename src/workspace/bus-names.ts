import { findManifests } from './manifests.js';
import type { Workspace } from './workspace.js';
import { findSpecifiers } from '../core/import-specifiers.js';
import { isInFolder } from './paths.js';

/** The job queues that share the id `bullmq`, with the packages that show each. */
const QUEUES: Readonly<Record<string, readonly string[]>> = {
  bullmq: ['bullmq', '@nestjs/bullmq', '@taskforcesh/bullmq-pro'],
  bull: ['bull', '@nestjs/bull'],
  'bee-queue': ['bee-queue'],
  kue: ['kue'],
  'node-resque': ['node-resque', 'actionhero'],
};

/** Returns a bus as text output names it: by the only library with that id that the file imports, its package has or the project has. */
export function busName(workspace: Workspace, bus: string, file?: string): string {
  if (bus !== 'bullmq') return bus;
  const manifests = findManifests(workspace);
  const own = manifests.filter(({ root }) => file !== undefined && isInFolder(file, root));
  const imported = file === undefined ? [] : findSpecifiers(workspace.read(file) ?? '');
  const declared = [own, manifests].map((some) => some.flatMap(({ dependencies }) => [...dependencies]));
  const candidates = [imported, ...declared].map((names) =>
    Object.keys(QUEUES).filter((queue) => QUEUES[queue]?.some((name) => names.includes(name))),
  );
  return candidates.find(({ length }) => length === 1)?.[0] ?? bus;
}

/** Returns the publish with its `library`, if that differs from the id of its bus. */
export function withLibrary<T extends { readonly bus: string; readonly file: string }>(
  workspace: Workspace,
  publish: T,
): T {
  const library = busName(workspace, publish.bus, publish.file);
  return library === publish.bus ? publish : { ...publish, library };
}
