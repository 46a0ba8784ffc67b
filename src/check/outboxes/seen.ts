import type { OutboxPlace, OutboxSeen } from '../../core/outbox.js';
import type { Place } from '../../core/place.js';
import type { OutboxModel } from './model.js';
import type { Statement } from './statement.js';

/** What a report lists of the outboxes and inboxes that are there, in the order of their names. */
export function outboxesSeen({ tables, statements, polls, units }: OutboxModel): readonly OutboxSeen[] {
  const placeOf = (statement: Statement): OutboxPlace => ({
    file: statement.file,
    line: statement.line,
    function: units.of(statement)?.fact.name ?? null,
  });
  return tables
    .map(({ role, name, title, declared }): OutboxSeen => {
      const own = statements.filter(({ table }) => table === name);
      const asks = own.filter(
        ({ verb, isIdempotent, compared }) =>
          role === 'inbox' &&
          (verb === 'select' || (verb === 'insert' && isIdempotent)) &&
          (verb === 'insert' || compared.size > 0),
      );
      return {
        role,
        name: title,
        declared: declared === null ? null : { file: declared.file, line: declared.line },
        inserts: once(own.filter(({ verb }) => verb === 'insert').map(placeOf)),
        relays: once(
          polls.flatMap(({ table, relay }) =>
            table.name === name && relay !== null
              ? [{ file: relay.file, line: relay.fact.line, function: relay.fact.name }]
              : [],
          ),
        ),
        guards: once(asks.map(placeOf)),
      };
    })
    .filter(isUsed)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A query that only counts the rows of such a table says that there is one somewhere, but nothing of it. */
function isUsed({ declared, inserts, relays, guards }: OutboxSeen): boolean {
  return declared !== null || inserts.length + relays.length + guards.length > 0;
}

function once<T extends Place>(places: readonly T[]): readonly T[] {
  return [...new Map(places.map((place) => [`${place.file}:${place.line}`, place])).values()].sort((a, b) =>
    a.file === b.file ? a.line - b.line : a.file < b.file ? -1 : 1,
  );
}
