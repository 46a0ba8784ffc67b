import { ToolError } from '../core/errors.js';
import { toObject } from './json.js';
import type { Change } from './sink.js';
import type { Workspace } from './workspace.js';

/** A publish of a handler as it stood when the baseline was recorded. */
export interface BaselineEntry {
  /** Id of the finding; null for an event that only the outbox publishes. */
  readonly id: string | null;
  readonly stage: 'legacy' | 'dual-publish' | 'outbox-only';
  readonly file: string;
  readonly handler: string;
  readonly event: string;
  /** Set if the event is stored only after the write has committed. */
  readonly gap?: true;
}

/** How many faults of one rule were accepted in one file: of a hand-written outbox or inbox, or of a scope of one write. */
export interface AcceptedFaults {
  readonly rule: string;
  readonly file: string;
  readonly count: number;
}

export const baselineFile = '.outboxify/baseline.json';

/** Reads a baseline's text. Null: there is none. */
export function parseBaseline(text: string | null): readonly BaselineEntry[] | null {
  if (text === null) return null;
  const { schemaVersion, handlers } = toObject(parse(text));
  if (schemaVersion !== 1 || !Array.isArray(handlers)) throw unreadable();
  return handlers.map(toEntry);
}

/** The faults that a baseline's text accepts. An older one has none. */
export function parseAcceptedFaults(text: string | null): readonly AcceptedFaults[] {
  const { outboxes = [] } = text === null ? {} : toObject(parse(text));
  if (!Array.isArray(outboxes)) throw unreadable();
  return outboxes.map((value): AcceptedFaults => {
    const { rule, file, count } = toObject(value);
    if (typeof rule !== 'string' || typeof file !== 'string' || typeof count !== 'number') throw unreadable();
    return { rule, file, count };
  });
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw unreadable(error);
  }
}

function toEntry(value: unknown): BaselineEntry {
  const { id, stage, file, handler, event, gap } = toObject(value);
  if (
    (id !== null && typeof id !== 'string') ||
    typeof file !== 'string' ||
    typeof handler !== 'string' ||
    typeof event !== 'string'
  )
    throw unreadable();
  if (stage !== 'legacy' && stage !== 'dual-publish' && stage !== 'outbox-only') throw unreadable();
  return { id, stage, file, handler, event, ...(gap === true && { gap }) };
}

/** The change that records a baseline; a sink writes it. Sorted and without times, so that two branches merge. */
export function writeBaseline(
  workspace: Pick<Workspace, 'read'>,
  entries: readonly BaselineEntry[],
  faults: readonly AcceptedFaults[] = [],
): Change {
  const listOf = (values: readonly object[]): string =>
    values.length === 0
      ? '[]'
      : `[\n    ${values
          .map((value) => JSON.stringify(value))
          .sort()
          .join(',\n    ')}\n  ]`;
  const outboxes = faults.length === 0 ? '' : `,\n  "outboxes": ${listOf(faults)}`;
  return {
    file: baselineFile,
    before: workspace.read(baselineFile),
    after: `{\n  "schemaVersion": 1,\n  "handlers": ${listOf(entries)}${outboxes}\n}\n`,
  };
}

function unreadable(cause?: unknown): ToolError {
  return new ToolError(`'${baselineFile}' is not a baseline that this version can read.`, {
    code: 'bad-baseline',
    hint: "Bring back the version that git has of it, or delete it and run 'outboxify check --update-baseline'.",
    file: baselineFile,
    cause,
  });
}
