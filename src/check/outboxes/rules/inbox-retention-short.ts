import type { Expression } from '../../../ir/facts.js';
import { allSteps, visitSteps } from '../../../ir/visit.js';
import { ageIn, ageInSql, DAY, numberOf } from '../ages.js';
import type { CodeFault, OutboxModel, OutboxRule } from '../model.js';
import type { Statement } from '../statement.js';
import type { HandMade } from '../tables.js';

export const inboxRetentionShort: OutboxRule = {
  id: 'inbox-retention-short',
  title: 'Inbox rows are purged while a redelivery is still possible',
  severity: 'error',
  find: (model) =>
    model.tables
      .filter(({ role }) => role === 'inbox')
      .flatMap((table) => {
        const deletes = model.statements
          .filter((statement) => statement.verb === 'delete' && statement.table === table.name)
          .map((statement) => ({ file: statement.file, line: statement.line, age: ageOf(statement, model) }));
        return [...deletes, ...expiriesOf(table, model)].flatMap(({ file, line, age }) =>
          fault({ table, file, line, age }, model),
        );
      }),
};

/** How long a broker keeps a message for a subscriber that is away, unless it is told otherwise. */
const KEPT: readonly { readonly bus: RegExp; readonly days: number; readonly title: string }[] = [
  { bus: /kafka/, days: 7, title: 'Kafka' },
  { bus: /pubsub|google/, days: 7, title: 'Google Pub/Sub' },
  { bus: /sqs/, days: 4, title: 'SQS' },
];

function fault(
  {
    table,
    file,
    line,
    age,
  }: { readonly table: HandMade; readonly file: string; readonly line: number; readonly age: number | null },
  { subscribers }: OutboxModel,
): CodeFault[] {
  const kept = KEPT.find(({ bus }) => subscribers.some((subscriber) => bus.test(subscriber.bus)));
  if (age === null || age >= (kept?.days ?? 1) * DAY) return [];
  const window =
    kept === undefined
      ? 'A broker, a relay or a person can send a message again a day later'
      : `${kept.title} keeps messages for ${kept.days} days, and gives them again after a fault or a reset`;
  return [
    {
      file,
      line,
      subject: 'inbox',
      message: `Rows of '${table.title}' are gone after ${spell(age)}. ${window}: it then counts as new, and the work is done twice.`,
      fix: 'Keep the rows for longer than a message can live plus its longest retry: 14 days, say.',
    },
  ];
}

function spell(age: number): string {
  const [number, unit] =
    age >= DAY ? [age / DAY, 'day'] : age >= 3_600_000 ? [age / 3_600_000, 'hour'] : [age / 60_000, 'minute'];
  return `${Math.round(number * 10) / 10} ${unit}${number === 1 ? '' : 's'}`;
}

/** The age that a clean-up asks for, where it is written down. */
function ageOf(statement: Statement, { units, facts }: OutboxModel): number | null {
  const inSql = statement.sql === null ? null : ageInSql(`${statement.sql} ${statement.choosing ?? ''}`);
  const unit = units.of(statement);
  if (inSql !== null || unit === null) return inSql;
  const ages = new Set<number>();
  units.visit(unit, (e) => {
    const age = ageIn(e, (name) => valueIn(name, [...units.bodiesOf(unit), facts.get(unit.file)?.top ?? []]));
    if (age !== null) ages.add(age);
  });
  return ages.size === 1 ? ([...ages][0] as number) : null;
}

/** `schema.index({ processedAt: 1 }, { expireAfterSeconds: 3600 })` in the file of the model. */
function expiriesOf(
  { declared }: HandMade,
  { facts, units }: OutboxModel,
): readonly { readonly file: string; readonly line: number; readonly age: number | null }[] {
  const file = declared === null ? undefined : facts.get(declared.file);
  const found: { file: string; line: number; age: number | null }[] = [];
  if (file === undefined) return found;
  visitSteps(file.top, (e) => {
    if (e.kind !== 'object') return;
    const seconds = e.properties.find(({ name }) => name === 'expireAfterSeconds' || name === 'expires')?.value;
    const number = seconds === undefined ? null : numberOf(seconds, (name) => valueIn(name, [file.top]));
    if (seconds !== undefined && number !== null)
      found.push({ file: file.file, line: units.lineAt(file.file, seconds.start), age: number * 1000 });
  });
  return found;
}

function valueIn(name: string, bodies: Parameters<typeof allSteps>[0][]): Expression | null {
  for (const step of bodies.flatMap(allSteps))
    if (step.kind === 'declare' && step.binding.kind === 'name' && step.binding.name === name) return step.value;
  return null;
}
