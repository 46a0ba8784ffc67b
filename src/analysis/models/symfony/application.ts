import type { SymfonySettings } from '../../../ir/symfony-settings.js';
import type { Gap } from '../../domain/effects.js';
import { modelState } from '../../interpreter/model-state.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** The Symfony model's inputs besides the code. A `Gap` says why something could not be analysed, and how to fix that. */
export interface SymfonyProject {
  /** Returns the configuration of the application that a file belongs to. */
  readonly settingsOf: (file: string) => SymfonySettings;
  /** Whether code in one file can run in the application of another. */
  readonly isVisibleFrom: (file: string, from: string) => boolean;
  /** The generated `Outbox` and `Inbox`, by their fully qualified names. */
  readonly generated: ReadonlyMap<string, 'outbox' | 'inbox'>;
  /** Maps each integration event's class to the class of the message that it stands for. A handler of either receives both. */
  readonly messageOfEvent: ReadonlyMap<string, string>;
  /** Classes that an annotation or a mapping file declares as entities. */
  readonly mappedClasses: ReadonlySet<string>;
  /** Returns why a file was not read completely. */
  readonly gapOfFile: (file: string) => Gap | undefined;
  /** Like `gapOfFile`, for the file in which PSR-4 places a class. */
  readonly gapOfClass: (name: string) => Gap | undefined;
}

const holder = modelState((): { project: SymfonyProject | null } => ({ project: null }));

export function setProject(state: InterpreterState, project: SymfonyProject): void {
  holder(state).project = project;
}

export function projectOf(state: InterpreterState): SymfonyProject {
  const { project } = holder(state);
  if (project === null) throw new Error('the Symfony model was not set up');
  return project;
}

export function settingsOf(state: InterpreterState, file: string): SymfonySettings {
  return projectOf(state).settingsOf(file);
}

/** Returns why the configuration of a file's application is not fully known. */
export function settingsGap(state: InterpreterState, file: string): Gap | undefined {
  const [problem] = settingsOf(state, file).problems;
  if (problem === undefined) return undefined;
  const place = problem.line === undefined ? problem.file : `${problem.file}:${problem.line}`;
  return { reason: `the configuration in ${place} could not be read`, fix: 'Fix that file.' };
}
