import { undoRecords } from '../../rewrite/engine/undo-records.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Job } from './job.js';
import { integrationSections } from './sections.js';

type Command = 'rewrite' | 'inbox';

const stageOf = (command: Command, count: number): string =>
  `${command === 'inbox' ? 'inbox-' : ''}integration-event${count === 1 ? '' : `-${count}`}`;

/** Returns the stages of the undo records that only add integration events, the latest first. */
export function integrationStages(workspace: Workspace, command: Command): readonly string[] {
  const stages = undoRecords(workspace).flatMap(({ stage }) => (stage.startsWith(stageOf(command, 1)) ? stage : []));
  return [...new Set(stages)].sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
}

/** Describes a job that only adds integration events. It gets an undo record of its own, and the earlier ones stay. */
export function asIntegrationJob(workspace: Workspace, command: Command, job: Job): Job {
  const { about } = job;
  const earlier = undoRecords(workspace).filter(
    ({ name, file, stage }) => name === about.name && file === about.file && stage.startsWith(stageOf(command, 1)),
  );
  return {
    ...job,
    about: { ...about, stage: stageOf(command, earlier.length + 1) },
    subject: `${command === 'inbox' ? 'inbox' : 'outbox'}: integration events for ${about.name}`,
    sections: (prepared, quote) => integrationSections(command, job.name, prepared, quote),
  };
}
