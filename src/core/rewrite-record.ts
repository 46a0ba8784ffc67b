/** What the rewrite of a handler does. The planners produce it, and every description of the rewrite is rendered from it. */
import type { CitedCode } from './cited-code.js';
import { busLabel, findEventName, type Finding } from './finding.js';
import type { Protection } from './outcome.js';
import { weakestOf } from './protection.js';
import type { Place } from './place.js';

export interface RewriteRecord {
  /** `outbox-event` is the explicit form on Node, and `explicit` the one that calls `store` alone. */
  readonly form: 'default-scope' | 'one-transaction' | 'outbox-event' | 'explicit';
  readonly options: readonly RecordedOption[];
  /** The project's own files that it edits besides the handler's. */
  readonly sharedEdits: readonly string[];
  /** The weakest protection that its scopes state. */
  readonly protection: Protection;
  readonly messages: readonly MessageRecord[];
}

/**
 * `withdraw`: the row of a failed send is deleted. `sendFirst`: a send begins before its row is stored. `defer`: a send
 * waits until later messages are stored. `commitSoFar`: the patch commits before some call.
 */
export type RecordedOption = 'withdraw' | 'sendFirst' | 'defer' | 'commitSoFar';

/** Who sends a message that the handler has not. `same-database`: its queue commits with the write. `none`: it gets no row. */
export type Sender = 'recovery' | 'relay' | 'same-database' | 'none';

/** What a plan that still has open questions would record with the recommended answers. */
export type PlannedMessages = Pick<RewriteRecord, 'form' | 'messages'>;

/** A sentence, and the place of the code that it is about, if the planner knows one. */
export interface Fact {
  readonly text: string;
  readonly place?: Pick<Place, 'file' | 'line'>;
}

export interface MessageRecord {
  /** The id of its finding. Missing for a message that the scan pairs with no write. */
  readonly finding?: string | undefined;
  /** The name of the job or event. Null if only the runtime knows it. */
  readonly name: string | null;
  readonly bus: string;
  /** Set for a job. */
  readonly queue?: string | null;
  /** The handler's file, and its line that leads to the publish, before the rewrite. */
  readonly file: string;
  readonly line: number;
  /** The writes that it can commit with. Empty if they were not traced. */
  readonly writes: readonly CitedCode[];
  readonly protection: Protection;
  /** Why the protection is no higher: the calls at which the write commits, and other facts as sentences. */
  readonly cause: { readonly calls: readonly CitedCode[]; readonly facts: readonly Fact[] };
  readonly sender: Sender;
  /** The call of a helper that already stores it with a write of its own. */
  readonly storedBy?: CitedCode | undefined;
}

/** Returns what a scan knows of a message. A planner adds the writes and the cause. */
export function recordMessage(
  { id, handler, publish }: Finding,
  protection: Protection,
  sender: Sender,
): MessageRecord {
  const event = findEventName(publish);
  return {
    finding: id,
    ...(publish.bus === 'bullmq' ? { name: publish.job ?? null, queue: event } : { name: event }),
    bus: busLabel(publish),
    file: handler.file,
    line: (publish.path[0] ?? publish).line,
    writes: [],
    protection,
    cause: { calls: [], facts: [] },
    sender,
  };
}

/** The step to outbox-only changes only the sender. */
export function recordOutboxOnly(findings: readonly Finding[], hasScope: boolean): RewriteRecord {
  const messages = findings.map((each) =>
    recordMessage(each, each.protection ?? (each.partialCommits === undefined ? 'all-writes' : 'last-write'), 'relay'),
  );
  const scope = findings.some((each) => each.protection !== undefined) ? 'default-scope' : 'one-transaction';
  const protection = weakestOf(messages.map((each) => each.protection)) ?? 'gap';
  return { form: hasScope ? scope : 'explicit', options: [], sharedEdits: [], protection, messages };
}

/** Returns the form as `--form` and the configuration name it. */
export function nameForm({ form }: PlannedMessages): 'explicit' | 'captured' {
  return form === 'outbox-event' || form === 'explicit' ? 'explicit' : 'captured';
}

/** Whether helpers store all messages already, so that a crash leaves what it left before. */
export function protectsNothingMore({ messages }: RewriteRecord): boolean {
  return messages.length > 0 && messages.every(({ storedBy }) => storedBy !== undefined);
}
