import type { JobFunction } from '../../../adapters/adapter.js';
import { visitSteps } from '../../../ir/visit.js';
import type { TransactionRef } from '../../domain/effects.js';
import { alternatives, type FunctionValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { UNKNOWN_ROUTE } from './publishes.js';

/** Returns the transaction in an option of a database-backed queue, `send(name, data, { db })`: a handle, or a function or object that uses one. */
export function jobTransaction(
  state: InterpreterState,
  call: Pick<Call, 'args'>,
  property: string,
): TransactionRef | undefined {
  const fieldsOf = (values: readonly Value[], name: string): readonly Value[] =>
    values.flatMap(alternatives).flatMap((value) => (value.kind === 'object' ? (value.fields.get(name) ?? []) : []));
  // One argument may have all parts: `send({ name, data, options })`.
  return fieldsOf([...call.args, ...fieldsOf(call.args.slice(0, 1), 'options')], property)
    .flatMap(alternatives)
    .map((value) => transactionUsedBy(state, value))
    .find((ref) => ref !== undefined);
}

function transactionUsedBy(state: InterpreterState, value: Value): TransactionRef | undefined {
  if (value.kind === 'external' || value.kind === 'instance')
    return value.transaction.kind === 'none' ? undefined : value.transaction;
  if (value.kind === 'method') return transactionUsedBy(state, value.object);
  if (value.kind === 'function') return handleUsedBy(state, value);
  if (value.kind !== 'object') return undefined;
  return [...value.fields.values()]
    .flatMap(alternatives)
    .map((field) => (field.kind === 'object' ? undefined : transactionUsedBy(state, field)))
    .find((ref) => ref !== undefined);
}

/** Returns the transaction of a handle that a closure captures: `(sql) => tx.query(sql)`. */
function handleUsedBy(state: InterpreterState, fn: FunctionValue): TransactionRef | undefined {
  const names = new Set<string>();
  visitSteps(state.program.functionFact(fn.file, fn.id).body, (e) => {
    if (e.kind === 'name') names.add(e.name);
  });
  for (let scope = fn.scope; scope !== null; scope = scope.parent) {
    for (const [name, value] of scope.names) {
      const ref = names.has(name)
        ? alternatives(value).flatMap((each) =>
            each.kind === 'external' && each.transaction.kind !== 'none' ? [each.transaction] : [],
          )[0]
        : undefined;
      if (ref !== undefined) return ref;
    }
  }
  return undefined;
}

/** Adds a publish for a SQL statement that enqueues a job, in the statement's transaction. */
export function pushJob(
  frame: Frame,
  job: JobFunction,
  { sql, joins, call }: { sql: string; joins: TransactionRef; call: Call },
): void {
  const { fact } = call;
  frame.nodes.push({
    kind: 'publish',
    publisher: frame.home,
    span: spanOf(frame.file, fact),
    line: fact.line,
    awaited: fact.awaited,
    bus: job.bus,
    transport: 'same-database',
    database: job.database,
    joins,
    destination: taskOf(job, sql, call),
    route: UNKNOWN_ROUTE,
    isRequest: false,
    isCommand: false,
    message: null,
    messageParameter: null,
    event: null,
  });
}

/** Returns the job's task name: the literal in `add_job('send_mail', …)`, or the value bound to `$1` in `add_job($1, …)`. */
function taskOf({ name }: JobFunction, sql: string, { args }: Call): string | null {
  const afterName = sql.slice(sql.toLowerCase().indexOf(name) + name.length);
  const [, literal, parameter] =
    /^["`]?\s*\(\s*(?:identifier\s*(?::=|=>)\s*)?(?:'?([\w.:-]+)'?|\$(\d+))/.exec(afterName) ?? [];
  if (parameter === undefined) return literal ?? null;
  const values = args.find((arg) => arg.kind === 'array');
  const value = values?.kind === 'array' ? values.items[Number(parameter) - 1] : undefined;
  return value?.kind === 'string' ? value.value : null;
}
