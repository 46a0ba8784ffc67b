/** Guesses from names whether an unresolved call writes or publishes. A weak guess becomes a "doubt", an unresolved call that may do so. */
import { isBuiltin } from 'node:module';
import { harmless } from '../../../adapters/harmless.js';
import { applies } from '../../../core/heuristic.js';
import type { Expression } from '../../../ir/facts.js';
import { specifierOf } from '../../../ir/modules.js';
import { changesRows, isStatement, tableOf } from '../../../sql/statements.js';
import { STORE_PORT, STORE_READ_METHOD } from '../../heuristics/stores.js';
import {
  BUS_OBJECT,
  CACHE_OR_LOGGER,
  CALLBACK_WRITE_METHOD,
  CLOSING_METHOD,
  CONNECTION_OBJECT,
  DATABASE_OBJECT,
  GLOBAL_OBJECT,
  NAMED_QUERY_METHOD,
  PROJECT_WRITE_METHOD,
  PUBLISH_EVENT_METHOD,
  PUBLISH_METHOD,
  REPOSITORY_GROUP,
  REPOSITORY_OBJECT,
  SOCKET_OBJECT,
  SQL_METHOD,
  TRANSACTION_VARIABLE,
  WRITE_METHOD,
} from '../../heuristics/unknown-calls.js';
import { allTexts } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { findCompletion } from '../../interpreter/completions.js';
import { listOwnFiles, type Frame, type InterpreterState } from '../../interpreter/state.js';
import {
  isGivenAddress,
  isPublishByName,
  isPushToBroker,
  isStoreByName,
  mayPublishOnBusExport,
} from '../../interpreter/unknown-packages.js';
import { pushUnreadCall, recordUnreadCall } from '../../interpreter/unread-calls.js';
import { pushDoubt, pushLeftOut } from '../../interpreter/unresolved-calls.js';
import type { Program } from '../../symbols/program.js';
import { pushRemotePublish, pushWrapperPublish } from '../bus/publishes.js';
import { pushWrapperWrite } from '../orm/writes.js';
import { namesakesOf } from './namesakes.js';

/** Methods that select the sockets to send to. */
const ROOMS = new Set(['to', 'in', 'except']);

/** Records an unresolved call whose name suggests a write or a publish. `module` is its package, `exported` the export that has the method, and `stores` the database types that it is given. */
export function noteDoubt(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  module: string | null,
  exported = '',
  stores: readonly string[] = [],
): void {
  const name = call.method ?? (call.fact.callee.kind === 'name' ? call.fact.callee.name : null);
  if (name === null && module === null && isAwaitedDynamicCall(call)) return pushDoubt(frame, call, 'write', '[…]');
  if (name === null || (call.receiver?.kind === 'name' && GLOBAL_OBJECT.test(call.receiver.name))) return;
  if (module !== null) recordUnreadCall(state, { module, name });
  if (
    isCacheOrLogger(state, call, name) ||
    ((name === 'emit' || name === 'broadcast') &&
      isToBrowsers(call.receiver) &&
      !state.disabledHeuristics.has(SOCKET_OBJECT.id))
  )
    return;
  if (closesConnections(call, name)) return;
  // What is known of the package: `neither` writes nor publishes, `no-store` may publish but never writes.
  const packageKind =
    module === null
      ? undefined
      : (harmless[module] ??
        (isBuiltin(module)
          ? ('neither' as const)
          : state.catalog.isOnlyBus(module)
            ? ('no-store' as const)
            : undefined));
  if (packageKind === 'neither' || (name === 'replace' && isStringReplace(call))) return;
  const sql = SQL_METHOD.test(name)
    ? [...allTexts(call, [0]), ...preparedText(call.receiver)].find(changesRows)
    : undefined;
  if (sql !== undefined)
    return pushWrapperWrite(frame, name, call, { orm: module ?? 'sql', isPerhaps: true, target: tableOf(sql) });
  // Some method names are writes of exactly one ORM, whatever the receiver.
  const ownerOrm =
    packageKind === undefined && call.receiver !== null && (call.fact.waited || hasTrailingCallback(call))
      ? state.catalog.ownerOfWrite(name)
      : undefined;
  if (ownerOrm !== undefined) return pushWrapperWrite(frame, name, call, { orm: ownerOrm, isPerhaps: true });
  if (
    module === null &&
    call.fact.waited &&
    WRITE_METHOD.test(name) &&
    (REPOSITORY_OBJECT.test(lastName(call.receiver)) ||
      TRANSACTION_VARIABLE.test(lastName(call.receiver)) ||
      isInRepositoryGroup(call.receiver))
  )
    return pushWrapperWrite(frame, name, call, { orm: 'repository', isPerhaps: true });
  if (module !== null && packageKind === undefined && pushGuess(state, frame, call, name, { module, exported, stores }))
    return;
  if (module !== null && pushUnreadCall(state, frame, { call, module, name }) && !PUBLISH_METHOD.test(name)) return;
  if (
    module === null &&
    PUBLISH_METHOD.test(name) &&
    call.args.length > 0 &&
    (BUS_OBJECT.test(lastName(call.receiver)) ||
      (call.receiver !== null && PUBLISH_EVENT_METHOD.test(name) && !isProjectMethod(state, name)))
  )
    return pushWrapperPublish(state, frame, 'unknown', lastName(call.receiver), call);
  if (
    call.receiver !== null &&
    (PUBLISH_METHOD.test(name) || state.catalog.isPublishName(name) || (module !== null && name === 'enqueue'))
  )
    pushDoubt(frame, call, 'publish', name, module === null && state.catalog.isPublishName(name));
  else if (packageKind !== 'no-store' && mayWrite(state, call, name, module)) pushDoubt(frame, call, 'write', name);
  else if (module === null && ((call.method !== null && call.fact.waited) || findCompletion(state, call) !== null))
    pushLeftOut(frame, call, namesakesOf(state, frame.home.span, name));
}

/** Whether the code waits for a function that was looked up or computed at run time: `await handlers[name](order)`. */
function isAwaitedDynamicCall(call: Call): boolean {
  const { callee, awaited } = call.fact;
  return (callee.kind === 'index' || callee.kind === 'call') && (awaited || hasTrailingCallback(call));
}

/** Records a call of a method that was not found on a project object: `Object.assign(found, changes).save()`. */
export function noteUnseenMethod(state: InterpreterState, frame: Frame, call: Call): void {
  const { method, fact } = call;
  if (method === null || !(fact.waited || findCompletion(state, call) !== null) || isCacheOrLogger(state, call, method))
    return;
  if (method === 'replace' && isStringReplace(call)) return;
  if (WRITE_METHOD.test(method)) pushDoubt(frame, call, 'write', method);
  else if (PUBLISH_METHOD.test(method)) pushDoubt(frame, call, 'publish', method);
  else pushLeftOut(frame, call, namesakesOf(state, frame.home.span, method));
}

function isCacheOrLogger({ disabledHeuristics }: InterpreterState, { receiver }: Call, name: string): boolean {
  return (
    applies(CACHE_OR_LOGGER, name, disabledHeuristics) ||
    applies(CACHE_OR_LOGGER, lastName(receiver), disabledHeuristics)
  );
}

/** Whether the name and form of a call suggest a write. */
function mayWrite({ catalog }: InterpreterState, call: Call, name: string, module: string | null): boolean {
  if (!call.fact.waited)
    return (
      call.receiver !== null &&
      (catalog.ownerOfWrite(name) !== undefined || (hasTrailingCallback(call) && CALLBACK_WRITE_METHOD.test(name)))
    );
  // `db.sql('close_order')` names a statement that is defined elsewhere, and may write.
  if (
    NAMED_QUERY_METHOD.test(name) &&
    DATABASE_OBJECT.test(lastName(call.receiver)) &&
    !allTexts(call, [0]).some(isStatement)
  )
    return true;
  if (STORE_PORT.test(lastName(call.receiver)) && !STORE_READ_METHOD.test(name)) return true;
  return WRITE_METHOD.test(name) || (module === null && call.method !== null && PROJECT_WRITE_METHOD.test(name));
}

/** Whether a call closes connections, `destroyAll()` or `knex.destroy()`, rather than deleting a row, `order.destroy()`. */
function closesConnections({ receiver, args }: Call, name: string): boolean {
  return (
    args.length === 0 && CLOSING_METHOD.test(name) && (receiver === null || CONNECTION_OBJECT.test(lastName(receiver)))
  );
}

/** Adds a write or publish if the package, export and method names suggest one. Returns whether it did. */
function pushGuess(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  name: string,
  { module, exported, stores }: { module: string; exported: string; stores: readonly string[] },
): boolean {
  const names = [module, [exported, ...stores].join('.')] as const;
  const isPublish =
    isPublishByName(names, name) ||
    isPushToBroker(names, name) ||
    (call.fact.discarded && call.args.length > 0 && mayPublishOnBusExport(names[1], name));
  const isWrite =
    !isPublish &&
    (call.fact.waited ? isStoreByName(names) : call.fact.discarded && isStoreByName([names[1]])) &&
    WRITE_METHOD.test(name);
  const specifier = specifierOf(module);
  const hasRepository = stores.length > 0;
  if (isPublish && isGivenAddress(state.program, [module, exported]))
    pushRemotePublish(state, frame, { name: specifier, call });
  else if (isPublish) pushWrapperPublish(state, frame, 'unknown', specifier, call);
  // That a base class is given a known ORM's repository is a fact, so only the method is left to guess.
  else if (isWrite) pushWrapperWrite(frame, name, call, { orm: specifier, isPerhaps: hasRepository, hasRepository });
  return isPublish || isWrite;
}

/** Returns the SQL of a prepared statement: `env.DB.prepare('INSERT …').bind(id).run()`. */
function preparedText(receiver: Expression | null): readonly string[] {
  if (receiver?.kind !== 'call' || receiver.callee.kind !== 'member') return [];
  const [text] = receiver.args;
  if (receiver.callee.name !== 'prepare') return preparedText(receiver.callee.object);
  return text?.kind === 'string' ? [text.value] : text?.kind === 'template' ? [text.text] : [];
}

/** Whether the arguments are those of a string's `text.replace(/a/g, 'b')`. A store's `replace` takes two records and is awaited. */
function isStringReplace({ fact: { args } }: Call): boolean {
  const [, replacement] = args;
  return (
    args.length === 2 &&
    (replacement?.kind === 'string' ||
      replacement?.kind === 'template' ||
      replacement?.kind === 'function' ||
      args[0]?.kind === 'string' ||
      args[0]?.kind === 'other')
  );
}

/** Returns `orders` for `orders` or `this.db.orders`, and '' for other expressions. */
function lastName(receiver: Expression | null): string {
  return receiver?.kind === 'member' || receiver?.kind === 'name' ? receiver.name : '';
}

const methods = new WeakMap<Program, ReadonlySet<string>>();

/** Whether any class of the project has a method of this name, whose body then shows its effects. */
function isProjectMethod(state: InterpreterState, name: string): boolean {
  const names = methods.getOrInsertComputed(
    state.program,
    () =>
      new Set(
        listOwnFiles(state).flatMap(({ classes }) =>
          classes.flatMap((cls) => cls.methods.map((method) => method.name)),
        ),
      ),
  );
  return names.has(name);
}

/** Whether the last argument is a callback: `collection.insertOne(order, (error) => …)`. */
export function hasTrailingCallback({ args }: Call): boolean {
  return args.at(-1)?.kind === 'function';
}

/** Whether the receiver is a property of a repository group or a transaction, judged by name. */
function isInRepositoryGroup(receiver: Expression | null): boolean {
  for (
    let e = receiver?.kind === 'member' ? receiver.object : null;
    e !== null;
    e = e.kind === 'member' ? e.object : null
  )
    if (REPOSITORY_GROUP.test(lastName(e)) || TRANSACTION_VARIABLE.test(lastName(e))) return true;
  return false;
}

/** Whether the receiver is a browser socket, as only those have rooms: `io.to(room).emit('typing')`, `socket.broadcast.emit('joined')`. */
function isToBrowsers(receiver: Expression | null): boolean {
  if (receiver?.kind === 'call') return receiver.callee.kind === 'member' && ROOMS.has(receiver.callee.name);
  return SOCKET_OBJECT.test(lastName(receiver));
}
