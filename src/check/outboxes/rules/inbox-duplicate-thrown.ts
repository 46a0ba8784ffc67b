import type { Expression, Step } from '../../../ir/facts.js';
import { allSteps, hasPart } from '../../../ir/visit.js';
import type { CodeFault, OutboxModel, OutboxRule } from '../model.js';
import { fateIn, fateOf, holds, type Fate } from '../redelivery.js';
import type { Statement } from '../statement.js';
import type { Unit } from '../units.js';

export const inboxDuplicateThrown: OutboxRule = {
  id: 'inbox-duplicate-thrown',
  title: 'A duplicate throws, and is redelivered forever',
  severity: 'warning',
  find: (model) =>
    model.statements
      .filter(({ table }) => model.tables.some(({ name, role }) => name === table && role === 'inbox'))
      .flatMap((statement) => {
        const unit = model.units.of(statement);
        if (unit === null) return [];
        return statement.verb === 'insert'
          ? refused(statement, model)
          : statement.verb === 'select'
            ? thrown(statement, unit, model)
            : [];
      }),
};

const FIX =
  'Let the database say that it is a duplicate (ON CONFLICT DO NOTHING, INSERT IGNORE), do nothing then, and acknowledge.';

const effects: Readonly<Record<Exclude<Fate, 'kept'>, string>> = {
  back: 'what catches the error gives the message back: the broker delivers it again at once, and so on for ever',
  out: 'nothing catches it for good: the handler fails, the broker delivers again, and so on until the message is dead',
};

/** The unique key refuses the second row. */
function refused(statement: Statement, { statements, units }: OutboxModel): CodeFault[] {
  const { table, written, isIdempotent, file, line } = statement;
  const isAsked = statements.some(
    (other) =>
      other.table === table &&
      other.verb === 'select' &&
      units.around(statement).some((each) => each.calls.some((call) => units.runs(call, other))),
  );
  const fate = isIdempotent || isAsked ? 'kept' : fateOf(statement, units);
  return fate === 'kept'
    ? []
    : [
        {
          file,
          line,
          subject: 'inbox',
          message: `The second delivery of a message violates the unique key of '${written}' here, and ${effects[fate]}.`,
          fix: FIX,
        },
      ];
}

/** The code asks whether the message was there, and throws if it was. */
function thrown(statement: Statement, unit: Unit, { units, subscribers }: OutboxModel): CodeFault[] {
  const steps = units.bodiesOf(unit).flatMap(allSteps);
  const names = new Set(
    steps.flatMap((step) =>
      step.kind === 'declare' && step.value !== null && holds([step], statement.at.start) ? namesIn(step) : [],
    ),
  );
  return steps.flatMap((step) => {
    const error =
      step.kind === 'if' && mentions(step.test, names) && !asksForNone(step.test)
        ? step.then.flatMap((each) => (each.kind === 'block' ? each.body : [each])).find(({ kind }) => kind === 'throw')
        : undefined;
    if (error?.kind !== 'throw' || error.value === null) return [];
    const fate = fateIn(unit, error.value.start, units);
    // Elsewhere, such as in a request, the error may well be the answer.
    const isOfBroker = fate === 'back' || subscribers.some(({ span }) => units.at(span) === unit);
    if (fate === 'kept' || !isOfBroker) return [];
    return [
      {
        file: unit.file,
        line: units.lineAt(unit.file, error.value.start),
        subject: 'inbox' as const,
        message: `A message that '${statement.written}' has already is an error here, and ${effects[fate]}.`,
        fix: 'Skip the work for a duplicate, and acknowledge it.',
      },
    ];
  });
}

function namesIn({ binding }: Extract<Step, { readonly kind: 'declare' }>): readonly string[] {
  if (binding.kind === 'name') return [binding.name];
  const inner = binding.kind === 'object' ? binding.properties.map((property) => property.binding) : binding.items;
  return inner.flatMap((item) => (item?.kind === 'name' ? [item.name] : []));
}

function mentions(test: Expression, names: ReadonlySet<string>): boolean {
  return hasPart(test, (e) => e.kind === 'name' && names.has(e.name));
}

/** `!seen`, `seen === null`, `rows.length === 0`. */
function asksForNone(test: Expression): boolean {
  return test.kind === 'other' && /^(?:!|absent|<=?|===?)$/.test(test.operator ?? '');
}
