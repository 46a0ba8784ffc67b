import type { CodeFault, OutboxModel, OutboxRule, Poll } from '../model.js';
import { findLockFault, type LockFault } from '../row-locks.js';
import type { Unit } from '../units.js';
import { wordsFor } from '../words.js';

const LOCK_FAULTS: Readonly<Record<LockFault, string>> = {
  'no-transaction': 'the read runs in no transaction',
  'begin-on-pool': 'BEGIN is sent through a pool, which can run each statement on another connection',
  'other-connection': 'the read does not use the transaction around it',
  'ends-early': 'the transaction ends first',
};

export const outboxPollClaim: OutboxRule = {
  id: 'outbox-poll-claim',
  title: 'Two relays publish the same rows',
  severity: 'warning',
  find: (model) =>
    model.polls.flatMap(({ statement, table, relay }) => {
      const { isClaim, file, line } = statement;
      if (relay !== null && isClaim === true) return lockFaults({ statement, table, relay }, model);
      if (relay === null || isClaim !== false || isAlone(relay, model.facts)) return [];
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `Nothing keeps a second relay from reading the same rows of '${table.title}' at the same moment: with two instances of the service, or during a deployment, each event is published twice.`,
          fix: `Claim the rows as they are read, or let one leader run: ${wordsFor('claim', statement, model)}`,
        },
      ];
    }),
};

function lockFaults(
  { statement, table, relay }: Poll & { readonly relay: Unit },
  model: OutboxModel,
): readonly CodeFault[] {
  if (statement.verb !== 'select' || statement.isPartOfWrite === true) return [];
  // The names of the read itself, such as `skipLocked`, are no sign of a leader.
  const calls = relay.calls.filter((call) => !model.units.runs(call, statement));
  if (isAlone({ ...relay, calls }, model.facts) || takesAdvisoryLock(relay, model)) return [];
  const fault = findLockFault(statement, relay, model);
  if (fault === null) return [];
  return [
    {
      file: statement.file,
      line: statement.line,
      subject: 'outbox',
      message: `The locks on the rows of '${table.title}' are released before the rows are marked: ${LOCK_FAULTS[fault]}. A second relay can read the same rows and publish each event again.`,
      fix: 'Read, publish and mark in one transaction on one connection, or set a lease or status on the rows in the transaction that locks them.',
    },
  ];
}

function takesAdvisoryLock(relay: Unit, { units }: OutboxModel): boolean {
  return units.within(relay).some((unit) =>
    units
      .treeOf(unit)
      .descendants(unit.fact.body)
      .some((node) => node.kind === 'string' && /advisory_lock|\bget_lock\b/i.test(node.value)),
  );
}

/** Whether the relay, or the file it is in, takes a lock of its own. */
function isAlone({ file, calls }: Unit, facts: OutboxModel['facts']): boolean {
  const lock = /(?<![bc])lock|leader|mutex|semaphore|singleton|exclusive|(?<!s)elect/i;
  const called = calls.some(({ callee }) =>
    callee.kind === 'external'
      ? lock.test(`${callee.module} ${callee.member ?? ''}`)
      : callee.kind === 'unknown'
        ? lock.test(callee.text)
        : callee.functions.some(({ name }) => lock.test(name)),
  );
  return (
    called ||
    (facts.get(file)?.imports ?? []).some(({ module }) => /(?<![bc])lock|leader|mutex|semaphore/i.test(module))
  );
}
