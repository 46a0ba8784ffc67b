import { isBuiltin } from 'node:module';
import { namesakesOf } from './namesakes.js';
import { methodOf } from '../values/members.js';
import { classesLeftOut } from '../values/instances.js';
import { harmless } from '../../adapters/harmless.js';
import { allTexts } from '../run/arguments.js';
import { pushWrapperPublish } from './call-publish.js';
import { pushWrapperWrite } from './call-write.js';
import type { Call } from '../run/calls.js';
import type { DoubtEffect } from './effects.js';
import type { Expression, FunctionFact } from '../facts.js';
import { isOfBus, isPublishByName, isStoreByName } from './foreign.js';
import { spanOf, type Frame, type Machine } from '../run/machine.js';
import { ASIDE, GLOBALS } from './names.js';
import type { ClassRef, Program } from '../program/program.js';
import { specifierOf } from '../program/resolve-modules.js';
import { changesRows, isStatement, tableOf } from './sql.js';
import { alternatives, type Value } from '../values/values.js';
import { pushUnreadCall, pushUnreadValue, recordUnreadCall } from './unread-calls.js';

/** Names of what changes stored data, as repositories, ports and drivers call it. */
const WRITE =
  /^(?:find(?:One|ById)And|save|insert|update|upsert|delete|remove|create(?!.*(?:stream|hash|hmac|server|element|client|connection|url)$)|persist|soft|restore|replace(?!all)|bulk|archive|destroy|truncate|increment(?!s)|decrement)/i;
/** Names that say so only of something of the project's own: a package has many things to store, mark or execute. */
const OWN_WRITE =
  /^(?:store|add|put|append|mark|set|merge|execute|query|flush|commit|register|record|\[Symbol\.asyncDispose)/i;
/** What takes a statement: its text tells more than any name. */
const RUNS_SQL = /^(?:query|execute|exec|run|raw|unsafe|none|any|one|many|all|first)/i;
const PUBLISH = /^(?:publish|emit|dispatch|produce)/i;
/** What it calls the things that its data are kept by: `this.orderRepository.save(order)`. */
const STORES = /Repositor(?:y|ies)|^repositor(?:y|ies)$|(?:Dao|DAO)$/;
/** What a project calls a thing that has a store for each kind of data: `context.db.orders.create(order)`. */
const ALL_STORES = /^(?:dataAccess|repositories|daos|models|orm|db|database|waterline)$/;
/** What a project calls the handle of a transaction: `tx.saveReservation(order)`, `tx.order.create(…)`. */
const HANDLE = /^(?:tx|trx|txn|transaction(?:al)?(?:Entity)?Manager)$/;
/** Names that say it of any object: `signals.publishOrderEvent(order)`. */
const TELLS_EVENT = /^(?:publish|produce)\w*Events?$/;
/** What a project calls the thing that its events go to: `context.appEvents.emit('order.placed', …)`. */
const OWN_BUS = /^(?:events|event(?:Bus|Emitter|Dispatcher)|bus|emitter)$|(?:Events|Bus|Emitter|EventDispatcher)$/;

/** What chooses the sockets that something is sent to. */
const ROOMS = new Set(['to', 'in', 'except']);
/** What a project calls those. */
const SOCKETS = /^(?:io|broadcast)$|sockets?$/i;

/** Notes a call of which the code doesn't tell what it does, when its name is that of a write or a publish. `module`: the package it comes from, `exported`: what of it has the method. */
export function noteDoubt(machine: Machine, frame: Frame, call: Call, module: string | null, exported = ''): void {
  const name = call.method ?? (call.fact.callee.kind === 'name' ? call.fact.callee.name : null);
  if (name === null || (call.receiver?.kind === 'name' && GLOBALS.has(call.receiver.name))) return;
  if (module !== null) recordUnreadCall(machine, { module, name });
  if (
    ASIDE.test(name) ||
    ASIDE.test(lastName(call.receiver)) ||
    ((name === 'emit' || name === 'broadcast') && isToBrowsers(call.receiver))
  )
    return;
  if (closesAll(call, name)) return;
  const about =
    module === null
      ? undefined
      : (harmless[module] ??
        (isBuiltin(module)
          ? ('neither' as const)
          : machine.catalog.isOnlyBus(module)
            ? ('no-store' as const)
            : undefined));
  if (about === 'neither' || (name === 'replace' && isOfText(call))) return;
  const sql = RUNS_SQL.test(name)
    ? [...allTexts(call, [0]), ...preparedText(call.receiver)].find(changesRows)
    : undefined;
  if (sql !== undefined)
    return pushWrapperWrite(frame, name, call, { orm: module ?? 'sql', isPerhaps: true, target: tableOf(sql) });
  const owner =
    about === undefined && call.receiver !== null && (call.fact.waited || isToldByCallback(call))
      ? machine.catalog.ownerOfWrite(name)
      : undefined;
  if (owner !== undefined) return pushWrapperWrite(frame, name, call, { orm: owner, isPerhaps: true });
  if (
    module === null &&
    call.fact.waited &&
    WRITE.test(name) &&
    (STORES.test(lastName(call.receiver)) || HANDLE.test(lastName(call.receiver)) || isBelowStore(call.receiver))
  )
    return pushWrapperWrite(frame, name, call, { orm: 'repository', isPerhaps: true });
  if (module !== null && about === undefined && pushGuess(machine, frame, call, name, [module, exported])) return;
  if (module !== null && pushUnreadCall(machine, frame, { call, module, name }) && !PUBLISH.test(name)) return;
  if (
    module === null &&
    PUBLISH.test(name) &&
    call.args.length > 0 &&
    (OWN_BUS.test(lastName(call.receiver)) ||
      (call.receiver !== null && TELLS_EVENT.test(name) && !isOwnMethod(machine.program, name)))
  )
    return pushWrapperPublish(machine, frame, 'unknown', lastName(call.receiver), call);
  if (
    call.receiver !== null &&
    (PUBLISH.test(name) || machine.catalog.isPublishName(name) || (module !== null && name === 'enqueue'))
  )
    pushDoubt(frame, call, 'publish', name, module === null && machine.catalog.isPublishName(name));
  else if (about !== 'no-store' && mayWrite(machine, call, name, module)) pushDoubt(frame, call, 'write', name);
  else if (module === null && call.method !== null && call.fact.waited)
    pushLeftOut(frame, call, namesakesOf(machine, frame.home.span, name));
}

/** Notes a call of a method that an object of the project is not seen to have: `Object.assign(found, changes).save()`. */
export function noteUnseenMethod(machine: Machine, frame: Frame, call: Call): void {
  const { method, receiver, fact } = call;
  if (method === null || !fact.waited || ASIDE.test(method) || ASIDE.test(lastName(receiver))) return;
  if (method === 'replace' && isOfText(call)) return;
  if (WRITE.test(method)) pushDoubt(frame, call, 'write', method);
  else if (PUBLISH.test(method)) pushDoubt(frame, call, 'publish', method);
  else pushLeftOut(frame, call, namesakesOf(machine, frame.home.span, method));
}

/** Whether the name of a call, and how it is made, are those of a write. */
function mayWrite({ catalog }: Machine, call: Call, name: string, module: string | null): boolean {
  if (!call.fact.waited)
    return (
      call.receiver !== null &&
      (catalog.ownerOfWrite(name) !== undefined ||
        (isToldByCallback(call) && /^(?:save|insert|update|upsert|remove|destroy)$/.test(name)))
    );
  // `db.sql('close_order')`: the statement is kept elsewhere.
  if (
    /^(?:sql|query|execute)$/.test(name) &&
    /^(?:db|database)$/.test(lastName(call.receiver)) &&
    !allTexts(call, [0]).some(isStatement)
  )
    return true;
  return WRITE.test(name) || (module === null && call.method !== null && OWN_WRITE.test(name));
}

/** What a project calls its connections. */
const CONNECTION =
  /^(?:db|database|knex|pool|conn|connection|client|(?:app)?dataSource)$|(?:Knex|Pool|Connection|DataSource)$/i;

/** `destroyAll()`, `knex.destroy()`: that closes connections. A row has data of its own, `order.destroy()`. */
function closesAll({ receiver, args }: Call, name: string): boolean {
  return args.length === 0 && /^destroy/.test(name) && (receiver === null || CONNECTION.test(lastName(receiver)));
}

/** Adds what the names of a package say that the call does. */
function pushGuess(
  machine: Machine,
  frame: Frame,
  call: Call,
  name: string,
  names: readonly [string, string],
): boolean {
  const isPublish =
    isPublishByName(names, name) || (call.fact.discarded && call.args.length > 0 && isOfBus(names[1], name));
  const isWrite =
    !isPublish &&
    (call.fact.waited ? isStoreByName(names) : call.fact.discarded && isStoreByName([names[1]])) &&
    WRITE.test(name);
  if (isPublish) pushWrapperPublish(machine, frame, 'unknown', specifierOf(names[0]), call);
  else if (isWrite) pushWrapperWrite(frame, name, call, { orm: specifierOf(names[0]), isPerhaps: false });
  return isPublish || isWrite;
}

/** What was prepared before it is run: `env.DB.prepare('INSERT …').bind(id).run()`. */
function preparedText(receiver: Expression | null): readonly string[] {
  if (receiver?.kind !== 'call' || receiver.callee.kind !== 'member') return [];
  const [text] = receiver.args;
  if (receiver.callee.name !== 'prepare') return preparedText(receiver.callee.object);
  return text?.kind === 'string' ? [text.value] : text?.kind === 'template' ? [text.text] : [];
}

/** `text.replace(/a/g, 'b')`: of a store, one replaces the one thing with the other, and waits for it. */
function isOfText({ fact: { args } }: Call): boolean {
  const [, by] = args;
  return (
    args.length === 2 &&
    (by?.kind === 'string' ||
      by?.kind === 'template' ||
      by?.kind === 'function' ||
      args[0]?.kind === 'string' ||
      args[0]?.kind === 'other')
  );
}

function lastName(receiver: Expression | null): string {
  return receiver?.kind === 'member' || receiver?.kind === 'name' ? receiver.name : '';
}

const methods = new WeakMap<Program, ReadonlySet<string>>();

/** Whether a class of the project has a method of this name, so that what it does is told there. */
function isOwnMethod(program: Program, name: string): boolean {
  let names = methods.get(program);
  if (names === undefined)
    methods.set(
      program,
      (names = new Set(
        [...program.files.values()].flatMap(({ classes }) =>
          classes.flatMap((cls) => cls.methods.map((method) => method.name)),
        ),
      )),
    );
  return names.has(name);
}

/** `collection.insertOne(order, (error) => …)` */
export function isToldByCallback({ args }: Call): boolean {
  return args.at(-1)?.kind === 'function';
}

/** Whether something is one of the stores that something else has. */
function isBelowStore(receiver: Expression | null): boolean {
  for (
    let e = receiver?.kind === 'member' ? receiver.object : null;
    e !== null;
    e = e.kind === 'member' ? e.object : null
  )
    if (ALL_STORES.test(lastName(e)) || HANDLE.test(lastName(e))) return true;
  return false;
}

/** `io.to(room).emit('typing')`, `socket.broadcast.emit('joined')`: nobody but browsers has rooms. */
function isToBrowsers(receiver: Expression | null): boolean {
  if (receiver?.kind === 'call') return receiver.callee.kind === 'member' && ROOMS.has(receiver.callee.name);
  return SOCKETS.test(lastName(receiver));
}

/** Notes a call of a method whose name is put together at run time, on something that stores or publishes. */
export function noteComputed(machine: Machine, frame: Frame, object: Value, call: Call): void {
  for (const value of alternatives(object)) {
    pushUnreadValue(machine, frame, { call, value });
    if (value.kind === 'external' && machine.catalog.isOnlyBus(value.module))
      pushDoubt(frame, call, 'publish', '[…]', true);
    else if (
      (value.kind === 'external' && machine.catalog.isStore(value.module)) ||
      (value.kind === 'instance' && call.fact.waited)
    )
      pushDoubt(frame, call, 'write', '[…]');
  }
}

/** Notes a call that may run a method of a class which is not followed, though its type allows it. Whoever only asks for something, and does not wait, wants nothing done. */
export function noteLeftOut(
  machine: Machine,
  frame: Frame,
  { call, followed }: { readonly call: Call; readonly followed: readonly Value[] },
): void {
  const { method, fact } = call;
  const others = classesLeftOut(followed);
  if (method === null || others.length === 0 || !(fact.waited || fact.discarded)) return;
  const codeOf = (ref: ClassRef): FunctionFact[] => {
    const found = methodOf(machine, ref, method);
    return found === null ? [] : [machine.program.functionFact(found.file, found.id)];
  };
  const seen = new Set(followed.flatMap((value) => (value.kind === 'instance' ? codeOf(value.ref) : [])));
  pushLeftOut(
    frame,
    call,
    [...new Set(others.flatMap(codeOf))].filter((code) => !seen.has(code)),
  );
}

/** A call that is in doubt if one of these functions turns out to write or to publish. */
function pushLeftOut(frame: Frame, { method, fact }: Call, leftOut: readonly FunctionFact[]): void {
  const doubt = (may: DoubtEffect['may']): DoubtEffect => ({
    kind: 'doubt',
    may,
    isTold: false,
    text: `${method}(…)`,
    span: spanOf(frame.file, fact),
    line: fact.line,
    awaited: fact.awaited,
    leftOut,
  });
  if (leftOut.length > 0) frame.nodes.push({ kind: 'choice', arms: [[doubt('write')], [doubt('publish')]] });
}

/** Notes a statement whose text is not known: it may change rows. */
export function noteUnknownSql(frame: Frame, call: Call): void {
  pushDoubt(frame, call, 'write', call.method ?? 'query');
}

function pushDoubt(frame: Frame, call: Call, may: DoubtEffect['may'], name: string, isTold = false): void {
  const { line, awaited } = call.fact;
  frame.nodes.push({
    kind: 'doubt',
    may,
    isTold,
    text: `${name}(…)`,
    span: spanOf(frame.file, call.fact),
    line,
    awaited,
  });
}
