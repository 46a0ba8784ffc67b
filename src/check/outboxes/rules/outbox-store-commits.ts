import type { ResolvedCall } from '../../../core/finding.js';
import { boundNames } from '../../../ir/visit.js';
import type { OutboxModel, OutboxRule } from '../model.js';
import type { Statement } from '../statement.js';
import type { Unit } from '../units.js';

export const outboxStoreCommits: OutboxRule = {
  id: 'outbox-store-commits',
  title: 'The event is stored in a transaction of its own',
  severity: 'error',
  find: (model) =>
    insertsOf(model).flatMap((statement) => {
      const unit = storesAlone(statement, model);
      const caller = model.units
        .around(statement)
        .slice(1, 12)
        .find((each) => writesBesides(each, model));
      if (unit === null || (caller === undefined && !isStore(unit))) return [];
      const whose = caller === undefined ? 'whoever calls it' : `'${caller.fact.name ?? 'the caller'}'`;
      return [
        {
          file: statement.file,
          line: statement.line,
          subject: 'outbox',
          message: `'${unit.fact.name ?? 'The store'}' opens and commits a transaction of its own for the row: ${whose} can't store it together with what it saves, and a crash in between loses the event, or announces what was rolled back.`,
          fix: 'Take the transaction (the manager, client or session) of the caller as a parameter, and leave the commit to the caller.',
        },
      ];
    }),
};

/** The function of an insert, when it commits that, and nothing else. */
export function storesAlone(statement: Statement, model: OutboxModel): Unit | null {
  const unit = model.units.of(statement);
  return unit === null || writesBesides(unit, model) || callsBack(unit, model) || !unit.calls.some(commits)
    ? null
    : unit;
}

/** `storeWith(event, async (tx) => …)`: what the caller saves runs in here. */
function callsBack(unit: Unit, { units }: OutboxModel): boolean {
  const given = new Set(unit.fact.parameters.flatMap(({ binding }) => boundNames(binding)));
  let isCalled = false;
  units.visit(unit, (e) => {
    isCalled ||= e.kind === 'call' && e.callee.kind === 'name' && given.has(e.callee.name);
  });
  return isCalled;
}

/** Where rows are put into an outbox. */
export function insertsOf({ tables, statements }: OutboxModel): readonly Statement[] {
  return statements.filter(
    ({ verb, table }) => verb === 'insert' && tables.some(({ name, role }) => name === table && role === 'outbox'),
  );
}

/** Whether a function writes something other than rows of outbox and inbox. */
export function writesBesides({ calls }: Unit, { statements, units }: OutboxModel): boolean {
  return calls.some(
    (call) =>
      call.effects.write &&
      !call.effects.publish &&
      !statements.some((statement) => statement.verb !== 'select' && units.runs(call, statement)),
  );
}

function commits({ effects, callee }: ResolvedCall): boolean {
  const name =
    callee.kind === 'external' ? callee.member : callee.kind === 'unknown' ? callee.text.split('.').at(-1) : null;
  return effects.transaction || /^(?:flush|commit|commitTransaction|persistAndFlush)$/.test(name ?? '');
}

/** Whether it is there for others to call. */
function isStore({ file, fact }: Unit): boolean {
  return (
    /outbox/i.test(file) &&
    /^(?:add|save|store|enqueue|append|insert|create|write|record|publish)/i.test(fact.name ?? '')
  );
}
