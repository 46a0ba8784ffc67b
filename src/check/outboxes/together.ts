import type { Expression } from '../../ir/facts.js';
import { allSteps, visitExpression } from '../../ir/visit.js';
import type { ResolvedCall } from '../../core/finding.js';
import type { OutboxModel } from './model.js';
import { calledName } from './publishes.js';
import type { Statement } from './statement.js';
import type { Unit } from './units.js';

const OPENS =
  /^(?:begin\w*|startTransaction|start|flush|transaction|\$transaction|transactional|withTransaction|runInTransaction|persistAndFlush)$/i;
/** Calls whose result, or whose callback's parameter, is a connection or a transaction. */
const GIVES_HANDLE =
  /^(?:\$?transaction|withTransaction|startSession|createQueryRunner|connect|getConnection|acquire|reserve|begin)$/;

const GENERATED_ROWS = /(?:^|\/)rows\.[jt]s$/;
const GENERATED_SCOPE =
  /(?:^|\/)(?:scope|scope\/(?!explicit-store)[\w/-]+|runtime\/(?:core|explicit|frozen\/enlist)\/[\w/-]+|with-inbox)\.[jt]s$/;
const BY_HAND = /^(?:store|storeAll|isFirstDelivery)$/;

/** Where a row of an outbox or inbox and other work of the same function meet. */
export interface Meeting {
  readonly unit: Unit;
  readonly work: ResolvedCall;
}

/** The nearest function that runs the statement and writes something that is no outbox and no inbox. */
export function meetingOf(statement: Statement, { units, statements }: OutboxModel): Meeting | null {
  const around = units.around(statement);
  // The generated scopes run their statements in the transaction of the work. Only a call by hand can be apart.
  const isOfScope = GENERATED_ROWS.test(statement.file) && around.some(({ file }) => GENERATED_SCOPE.test(file));
  for (const unit of around.slice(0, 12)) {
    const running = unit.calls.filter((call) => units.runs(call, statement));
    if (!running.some((call) => !isOfScope || BY_HAND.test(calledName(call)))) continue;
    const work = unit.calls.find(
      (call) =>
        call.effects.write &&
        !call.effects.publish &&
        !units.runs(call, statement) &&
        !statements.some((other) => other.verb !== 'select' && units.runs(call, other)),
    );
    if (work !== undefined) return { unit, work };
  }
  return null;
}

/** Whether something tells of one transaction around both: a call that opens one, a decorator, or one that is handed in. */
export function isTogether({ unit, work }: Meeting, statement: Statement, { units }: OutboxModel): boolean {
  const isAround = (call: ResolvedCall): boolean =>
    call.effects.transaction &&
    call.span.start <= work.span.start &&
    call.span.end >= work.span.end &&
    units.runs(call, statement);
  const isBegun = unit.calls.some(
    (call) => call.effects.transaction || (call.callee.kind !== 'project' && OPENS.test(calledName(call))),
  );
  const isDecorated = [unit, ...units.around(statement).slice(0, 12)].some(({ fact }) =>
    fact.decorators.some(({ name }) => /transaction/i.test(name)),
  );
  return (
    unit.calls.some(isAround) ||
    isBegun ||
    isDecorated ||
    takesTransaction(unit) ||
    units.callersOf(unit).some((caller) => caller.calls.some(({ effects }) => effects.transaction))
  );
}

/** Somebody hands the transaction in. */
function takesTransaction({ fact }: Unit): boolean {
  return fact.parameters.some(({ type, binding }) =>
    /manager|client|connection|session|transaction|trx|\btx\b|queryrunner/i.test(
      `${type?.name ?? ''} ${binding.kind === 'name' ? binding.name : ''}`,
    ),
  );
}

/** Whether the work goes through the transaction that the function opens, and the row does not. */
export function isElsewhere({ unit, work }: Meeting, statement: Statement, { units }: OutboxModel): boolean {
  const handles = handlesIn(unit, units);
  if (handles.size === 0) return false;
  const calls = new Map<string, Expression>();
  units.visit(unit, (e) => {
    if (e.kind === 'call') calls.set(`${e.start}:${e.end}`, e);
  });
  const uses = (call: ResolvedCall): boolean => {
    const e = calls.get(`${call.span.start}:${call.span.end}`);
    return e === undefined || mentions(e, handles);
  };
  const storing = unit.calls.filter(
    (call) => units.runs(call, statement) && !call.effects.transaction && !GIVES_HANDLE.test(calledName(call)),
  );
  return storing.length > 0 && uses(work) && !storing.some(uses);
}

/** Variables of a function that are a transaction or its connection, and what is made from them. */
function handlesIn(unit: Unit, units: OutboxModel['units']): ReadonlySet<string> {
  const found = new Set<string>();
  units.visit(unit, (e) => {
    if (e.kind !== 'call' || e.callee.kind !== 'member' || !GIVES_HANDLE.test(e.callee.name)) return;
    for (const arg of e.args)
      if (arg.kind === 'function') units.parametersOf(unit.file, arg.id).forEach((name) => found.add(name));
  });
  for (const steps of units.bodiesOf(unit)) {
    for (const step of allSteps(steps)) {
      if (step.kind !== 'declare' || step.binding.kind !== 'name' || step.value === null) continue;
      const value = step.value.kind === 'await' ? step.value.of : step.value;
      if (
        (value.kind === 'call' &&
          value.callee.kind === 'member' &&
          GIVES_HANDLE.test(value.callee.name) &&
          !value.args.some(({ kind }) => kind === 'function')) ||
        (found.size > 0 &&
          value.kind === 'call' &&
          /repository|manager|model/i.test(step.binding.name) &&
          mentions(value, found))
      )
        found.add(step.binding.name);
    }
  }
  return found;
}

function mentions(e: Expression, names: ReadonlySet<string>): boolean {
  let isThere = false;
  visitExpression(e, (part) => {
    isThere ||= part.kind === 'name' && names.has(part.name);
    isThere ||= part.kind === 'object' && part.properties.some(({ name }) => name !== null && names.has(name));
  });
  return isThere;
}
