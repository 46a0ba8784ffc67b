import { findManifests } from './manifests.js';
import type { Workspace } from './workspace.js';

/** The job queues that share the id `bullmq`, with the packages that show each. */
const QUEUES: Readonly<Record<string, readonly string[]>> = {
  bullmq: ['bullmq', '@nestjs/bullmq', '@taskforcesh/bullmq-pro'],
  bull: ['bull', '@nestjs/bull'],
  'bee-queue': ['bee-queue'],
  kue: ['kue'],
  'node-resque': ['node-resque', 'actionhero'],
};

/** Returns a bus as text output names it: by the project's library, if only one has that id. */
export function busName(workspace: Workspace, bus: string): string {
  if (bus !== 'bullmq') return bus;
  const manifests = findManifests(workspace);
  const isUsed = (name: string): boolean => manifests.some(({ dependencies }) => dependencies.has(name));
  const [only, ...others] = Object.keys(QUEUES).filter((queue) => QUEUES[queue]?.some(isUsed));
  return only === undefined || others.length > 0 ? bus : only;
}
