import type { OutboxRule } from '../model.js';
import { publishesIn } from '../publishes.js';
import { insertsOf } from './outbox-store-commits.js';

export const outboxPublishBeside: OutboxRule = {
  id: 'outbox-publish-beside',
  title: 'The event is stored, and also published directly',
  severity: 'warning',
  find: (model) => {
    const { units, polls, findings } = model;
    return insertsOf(model).flatMap((statement) =>
      findings.flatMap(({ stage, publish, handler }) => {
        const unit = stage === 'legacy' && publish.transport === 'broker' ? units.at(handler.span) : null;
        if (
          unit === null ||
          polls.some(({ relay }) => relay !== null && units.within(unit).includes(relay)) ||
          !unit.calls.some((call) => units.runs(call, statement))
        )
          return [];
        const [direct] = publishesIn(unit, (call) => !call.effects.publish || units.runs(call, statement));
        const event = [...statement.set.values()].find((value) => value !== null && value === publish.destination);
        if (direct === undefined || (event === undefined && namesEvent(statement.set))) return [];
        return [
          {
            file: direct.span.file,
            line: units.lineAt(direct.span.file, direct.span.start),
            subject: 'outbox' as const,
            message: `'${unit.fact.name ?? 'the function'}' stores the event in the outbox and publishes one here, too: subscribers receive it twice, and also if the write is rolled back.`,
            fix: 'Leave the publish to the relay. Until every subscriber has an inbox, publish after the commit, with the id of the stored event.',
          },
        ];
      }),
    );
  },
};

/** Whether the row says which event it is: another one that is published is none of its business. */
function namesEvent(set: ReadonlyMap<string, string | null>): boolean {
  return [...set].some(
    ([column, value]) => value !== null && /^(?:event_?|message_?)?(?:type|name|topic)$|routing_key/.test(column),
  );
}
