/** Models Doctrine's API. Each `call…` function adds a method call's effects to the frame and returns its value, or null if unmodelled. */
import { childrenOf, type Node } from '../../domain/effects.js';
import { changesRows, hasUnknownEffects, tableOf, transactionControl } from '../../../sql/statements.js';
import { alternatives, external, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import { nameValue } from '../../interpreter/evaluate.js';
import { pushRisk } from '../../interpreter/push-calls.js';
import { transactionAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { visitSteps } from '../../../ir/visit.js';
import { shortName } from '../../../ir/php.js';
import { attributeArgument, constantText, findClass, findInstance } from '../php/classes.js';
import { runCallable } from '../php/functions.js';
import { siteOf, toDoubt, toTransaction, toWrite } from './effects.js';
import { entityNameOf, toStaged, touchesEntities } from './entities.js';
import { libraryValue } from './library-types.js';

function firstStringArgument({ args: [first] }: Call): string | null {
  return first?.kind === 'string' ? first.value : null;
}

export function callRegistry(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  if (/^(?:getManager|getManagerForClass|resetManager|getEntityManager)$/.test(call.method ?? ''))
    return libraryValue('entity-manager');
  if (call.method === 'getConnection') return libraryValue('connection');
  return call.method === 'getRepository' ? repositoryOf(state, frame.file, firstStringArgument(call)) : null;
}

export function callEntityManager(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  switch (call.method) {
    case 'flush':
      frame.nodes.push(toWrite(siteOf(frame, call), 'flush', lastStagedEntity(frame.nodes)));
      return UNKNOWN;
    case 'persist':
    case 'remove':
      frame.nodes.push(
        toStaged(state, frame, call.fact, {
          operation: call.method,
          entity: entityNameOf(state, call.args[0] ?? UNKNOWN),
        }),
      );
      return UNKNOWN;
    case 'find':
    case 'getReference':
      return findInstance(state, frame.file, firstStringArgument(call) ?? '') ?? UNKNOWN;
    case 'wrapInTransaction':
    case 'transactional':
      return runInTransaction(state, frame, { receiver, flushes: true }, call);
    case 'createQuery':
    case 'createNativeQuery':
      return queryOf(call.args[0] ?? UNKNOWN);
    case 'createQueryBuilder':
      return libraryValue('query', { sql: [] });
    default:
      return controlTransaction(state, frame, call.method, call) ?? callRegistry(state, frame, receiver, call);
  }
}

/** Returns the entity of the function's last unflushed ("staged") change, as the best guess at what a flush writes. */
function lastStagedEntity(nodes: readonly Node[]): string | null {
  const last = nodes.findLast((node) => touchesEntities([node]));
  if (last?.kind === 'staged') return last.write?.target ?? null;
  return last === undefined || last.kind === 'call' ? null : lastStagedEntity(childrenOf(last).flat());
}

export function callConnection(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  const method = call.method ?? '';
  if (/^(?:insert|update|delete)$/.test(method)) {
    frame.nodes.push(toWrite(siteOf(frame, call), method, firstStringArgument(call)));
    return UNKNOWN;
  }
  if (method === 'transactional') return runInTransaction(state, frame, { receiver, flushes: false }, call);
  if (method === 'prepare') return queryOf(call.args[0] ?? UNKNOWN);
  if (method === 'createQueryBuilder') return libraryValue('query', { sql: [] });
  if (!/^(?:execute(?:Statement|Update|Query)|exec|query|fetch\w+)$/.test(method))
    return controlTransaction(state, frame, method, call);
  const control = transactionControl(firstStringArgument(call));
  if (control !== null)
    return controlTransaction(state, frame, control === 'open' ? 'beginTransaction' : control, call);
  const query = queryOf(call.args[0] ?? UNKNOWN);
  runStatement(state, frame, query, call);
  const table = query.sql?.length === 1 ? tableOf(query.sql[0] ?? '') : null;
  if (table === null) return UNKNOWN;
  // Rows carry their table, so that a loop that then marks or deletes them is recognised as an outbox relay.
  const rows: Value = { kind: 'array', items: [external('database', 'Row', { target: table })] };
  return method.startsWith('fetchAll') ? rows : libraryValue('result', { row: rows });
}

/** Returns a query value with the statement's possible SQL strings. `${}` stands for unknown text. */
function queryOf(statement: Value): ExternalValue {
  const texts = alternatives(statement).map((each) =>
    each.kind === 'string' ? each.value : each.kind === 'template' ? each.text : '${}',
  );
  return libraryValue('query', { sql: texts });
}

/** Adds a write, a possible write (doubt) or a possible throw (risk). `executeStatement` is for changes, so unknown SQL is a write. */
function runStatement(state: InterpreterState, frame: Frame, { sql }: ExternalValue, call: Call): void {
  const method = call.method ?? '';
  const change = sql?.find(changesRows);
  const isUnknown = sql === undefined || sql.some(hasUnknownEffects);
  if (change !== undefined || (isUnknown && /^(?:executeStatement|executeUpdate|exec)$/.test(method)))
    frame.nodes.push(toWrite(siteOf(frame, call), method, change === undefined ? null : targetOf(change)));
  else if (isUnknown && method === 'execute') frame.nodes.push(toDoubt(frame, call, 'write'));
  else pushRisk(state, frame, call);
}

/** Returns the table that SQL changes, or the entity that DQL names instead: `Order` for `UPDATE App\Order o …`. */
function targetOf(statement: string): string | null {
  const entity = /^\s*(?:update|delete(?:\s+from)?)\s+(\w*\\[\w\\]+)/i.exec(statement)?.[1];
  return entity === undefined ? tableOf(statement) : shortName(entity);
}

export function callQuery(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const method = call.method ?? '';
  if (/^(?:update|delete|insert)$/.test(method)) {
    const table = firstStringArgument(call) ?? receiver.target ?? '${}';
    const changed = {
      ...receiver,
      sql: [
        `${{ update: 'UPDATE', delete: 'DELETE FROM' }[method] ?? 'INSERT INTO'} ${table}${method === 'update' ? ' SET ${}' : ''}`,
      ],
    };
    // A builder changes itself: `$builder->update(…);` and later `$builder->getQuery()`.
    const variable = rootVariable(call);
    if (variable !== null && nameValue(state, frame, variable).kind === 'external')
      frame.scope.names.set(variable, changed);
    return changed;
  }
  if (!/^(?:execute\w*|fetch\w+|get\w*Result|toIterable|iterate)$/.test(method) || method === 'getFirstResult')
    return /^(?:expr|get(?!Query$)\w+)$/.test(method) ? UNKNOWN : receiver;
  runStatement(state, frame, receiver, call);
  const entity = receiver.target === null ? null : findInstance(state, frame.file, receiver.target);
  if (entity === null) return UNKNOWN;
  return /^get(?:OneOrNull|Single)Result$/.test(method)
    ? entity
    : /^(?:getResult|toIterable)$/.test(method)
      ? { kind: 'array', items: [entity] }
      : UNKNOWN;
}

/** Returns the variable that a call chain starts from, such as `$builder` in `$builder->where(…)->update(…)`, or null. */
function rootVariable({ receiver }: Call): string | null {
  let root = receiver;
  while (root?.kind === 'call' && root.callee.kind === 'member' && root.callee.name !== 'createQueryBuilder')
    root = root.callee.object;
  return root?.kind === 'name' ? root.name : null;
}

export function callRepository(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  const method = call.method ?? '';
  const name = receiver.target ?? entityOfRepository(state, receiver);
  if (method === 'getEntityManager') return libraryValue('entity-manager');
  if (method === 'createQueryBuilder') return libraryValue('query', { sql: [], target: name });
  if (!method.startsWith('find')) return null;
  pushRisk(state, frame, call);
  const entity = (name === null ? null : findInstance(state, frame.file, name)) ?? UNKNOWN;
  return /^find(?:$|One)/.test(method) ? entity : { kind: 'array', items: [entity] };
}

/** Returns `Order` for `parent::__construct($registry, Order::class)`. `heir` is the project's subclass of Doctrine's repository. */
function entityOfRepository(state: InterpreterState, { heir }: ExternalValue): string | null {
  const names: string[] = [];
  for (const cls of heir === undefined ? [] : chainOf(state, heir)) {
    const { constructorId } = state.program.classFact(cls);
    visitSteps(constructorId === null ? [] : state.program.functionFact(cls.file, constructorId).body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'super' && e.args[1]?.kind === 'string') names.push(e.args[1].value);
    });
  }
  return names[0] ?? null;
}

/** Returns an entity's own repository class, or Doctrine's. */
function repositoryOf(state: InterpreterState, file: string, entity: string | null): Value {
  const ref = entity === null ? null : findClass(state, file, entity);
  const mapping =
    ref === null ? undefined : state.program.classFact(ref).decorators.find(({ name }) => name.endsWith('\\Entity'));
  const byAttribute =
    mapping === undefined ? null : constantText(state, file, attributeArgument(mapping, 'repositoryClass', 0));
  const byConstructor = state.program
    .classesNamed(`${shortName(entity ?? '')}Repository`)
    .find((heir) => entityOfRepository(state, libraryValue('repository', { heir })) === entity);
  const customClass =
    byAttribute ?? (byConstructor === undefined ? null : state.program.classFact(byConstructor).qualifiedName);
  return findInstance(state, file, customClass ?? '') ?? libraryValue('repository', { target: entity });
}

/** Adds a begin, commit or rollback, or returns null. DBAL counts nested transactions, and commits when the outermost one ends. */
function controlTransaction(state: InterpreterState, frame: Frame, method: string | null, call: Call): Value | null {
  const kind = method === 'beginTransaction' ? 'open' : method?.toLowerCase();
  if (kind !== 'open' && kind !== 'commit' && kind !== 'rollback') return null;
  const { span, line } = siteOf(frame, call);
  const transaction = transactionAt(state, { style: 'query-runner', span, function: frame.home.name }, null);
  frame.nodes.push({ kind, transaction, span, line, endsInnermost: kind !== 'open' });
  return UNKNOWN;
}

/** Evaluates `$em->wrapInTransaction($callback)` or `transactional(…)`. `flushes`: the entity manager flushes before the commit. */
function runInTransaction(
  state: InterpreterState,
  frame: Frame,
  { receiver, flushes }: { readonly receiver: ExternalValue; readonly flushes: boolean },
  call: Call,
): Value {
  const site = siteOf(frame, call);
  let result: Value = UNKNOWN;
  const body = collect(frame, () => {
    result = runCallable(state, frame, call.args[0] ?? UNKNOWN, { ...call, args: [receiver] });
  });
  // The final flush also writes entities that were changed before the transaction began.
  if (flushes && !touchesEntities(body)) body.push(toWrite(site, 'flush', null));
  frame.nodes.push(
    toTransaction(state, { style: 'callback', span: site.span, function: frame.home.name }, { body, flushes }),
  );
  return result;
}
