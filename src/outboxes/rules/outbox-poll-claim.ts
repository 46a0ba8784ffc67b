import type { OutboxModel, OutboxRule } from '../model.js';
import type { Unit } from '../units.js';
import { wordsFor } from '../words.js';

export const outboxPollClaim: OutboxRule = {
  id: 'outbox-poll-claim',
  title: 'Two relays publish the same rows',
  severity: 'warning',
  find: (model) =>
    model.polls.flatMap(({ statement, table, relay }) => {
      const { isClaim, file, line } = statement;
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
