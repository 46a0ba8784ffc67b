// With a broken connection, old and new have different statements to break at. So a rewritten handler may fail anywhere,
// but it may resolve, send or end the process only as the old one does when one of its statements fails.
import { isDeepStrictEqual } from 'node:util';
import type { Difference, Run } from './compare.js';
import type { Outcome } from './host.js';
import { listBreaks } from './proxy.js';
import type { Fault, Message } from './recorder.js';

const stepsOf = (messages: readonly Message[]): string[] => messages.map(({ body }) => String(body['step'])).sort();
const toFaults = ({ statements }: Outcome): Fault[] => listBreaks(statements).map((at) => ({ kind: 'broken', ...at }));

const lacksWrite = ({ body }: Message, items: readonly string[]): boolean =>
  body['about'] !== null && !items.includes(String(body['about']));

/** Each rule returns true if it is broken. */
const rules = {
  stalled: ({ error }: Outcome) => error === 'Error: stalled',
  'leaked-transaction': ({ openTransactions }: Outcome) => openTransactions > 0,
  'sent-before-commit': ({ early }: Outcome) => early.length > 0,
  'message-without-write': ({ sent, stored, items }: Outcome) =>
    [...sent, ...stored].some((each) => lacksWrite(each, items)),
  'sent-twice': ({ sent }: Outcome) => new Set(stepsOf(sent)).size < sent.length,
  'write-repeated': ({ triggered, begun }: Outcome) => triggered.numbers > begun.length,
};

/** Each returns true if a run of the old handler shows that the rewritten one may do what it did. */
const precedents = {
  'ends-the-process': (old: Outcome, rewritten: Outcome) => rewritten.crashes.length === 0 || old.crashes.length > 0,
  'resolves-with-work-lost': (old: Outcome, rewritten: Outcome, undisturbed: Outcome) => {
    if (rewritten.error !== null) return true;
    if (old.error !== null || !isDeepStrictEqual(old.items, rewritten.items)) return false;
    // The code, or Knex's `commit()`, can swallow the error of a commit. Its messages are then only stored, or lost with the write.
    const delivered = stepsOf([...rewritten.sent, ...rewritten.stored]);
    const hasLostWrite = undisturbed.items.some((id) => !rewritten.items.includes(id));
    const due = old.sent.filter(({ body }) => !hasLostWrite || old.items.includes(String(body['about'])));
    const hasNewSend = stepsOf(rewritten.sent).some((step) => !stepsOf(old.sent).includes(step));
    return !hasNewSend && stepsOf(due).every((step) => delivered.includes(step));
  },
};

/** A failed commit has to end like a failed write of the old handler: with the same calls, and an error, or a translated one, only if that has it. */
function isHandledAlike(old: Outcome, rewritten: Outcome): boolean {
  const view = ({ error, items, external }: Outcome): unknown => [
    error?.startsWith('RangeError'),
    items,
    external.toSorted(),
  ];
  return isDeepStrictEqual(view(old), view(rewritten));
}

export type BrokenRule = 'other-handling' | keyof typeof rules | keyof typeof precedents;

/**
 * Breaks the connection of the rewritten handler at each of its statements. Returns the first difference. With
 * `needsHooks`, the patch is `conditional`: a call that the planner could not follow may run although the commit fails.
 */
export async function compareBroken(
  handlers: {
    readonly old: Run;
    readonly rewritten: Run;
  },
  needsHooks: boolean,
): Promise<Difference | null> {
  const old = await handlers.old(null);
  const oldRuns = [old];
  // MongoDB's driver repeats a write after a break, so the old handler needs another reason for a write's error.
  const untried = [...toFaults(old), ...old.items.map((id): Fault => ({ kind: 'write', id }))];
  const hasPrecedent = async (matches: (run: Outcome) => boolean): Promise<boolean> => {
    while (!oldRuns.some(matches) && untried.length > 0) oldRuns.push(await handlers.old(untried.shift()));
    return oldRuns.some(matches);
  };
  for (const fault of toFaults(await handlers.rewritten(null))) {
    const rewritten = await handlers.rewritten(fault);
    const differ = (rule: string): Difference => ({ rule: rule as BrokenRule, fault, old, rewritten });
    for (const [rule, isBroken] of Object.entries(rules)) if (isBroken(rewritten)) return differ(rule);
    for (const [rule, allows] of Object.entries(precedents))
      if (!(await hasPrecedent((run) => allows(run, rewritten, old)))) return differ(rule);
    const failsCommit = fault.kind === 'broken' && /commit/i.test(fault.statement) && !needsHooks;
    if (failsCommit && !(await hasPrecedent((run) => isHandledAlike(run, rewritten)))) return differ('other-handling');
  }
  return null;
}
