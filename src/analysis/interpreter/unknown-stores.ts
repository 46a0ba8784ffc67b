// Adds a possible write for a call of a project's store whose work is done by a library that no adapter models as a database.
import { isBuiltin } from 'node:module';
import { harmless, observers } from '../../adapters/harmless.js';
import type { ResolvedCall } from '../../core/finding.js';
import { applies } from '../../core/heuristic.js';
import type { CallFact, FunctionFact } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import { hasKind, kindsIn } from '../domain/effects.js';
import type { FunctionValue, Value } from '../domain/values.js';
import { PORT_WRITE_METHOD, STORE_PORT, STORE_READ_METHOD } from '../heuristics/stores.js';
import { CACHE_OR_LOGGER } from '../heuristics/unknown-calls.js';
import type { Call } from './calls.js';
import type { Frame, InterpreterState } from './state.js';
import { collect } from './steps.js';
import { pushDoubt } from './unresolved-calls.js';

const ADVICE = "The store behind it is not known. If it writes, name it under 'writers' in outboxify.json.";
const FILE_SYSTEM = /^(?:node:)?fs(?:\/promises)?$/;
/** PHP libraries that are modelled, or that keep no data. */
const KNOWN_IN_PHP = /^(?:Symfony|Psr|Doctrine\\(?!ODM)\w+|Webmozart|Assert|Ramsey)\\|^(?!Redis)\w*$/;
const MAX_DEPTH = 3;

type OutsideCall = readonly [CallFact, ResolvedCall];

interface MethodCall {
  readonly call: Call;
  readonly object: Value;
  readonly fn: FunctionValue;
}

/** Call it when `frame.nodes` holds the effects of just this call. */
export function noteUnknownStore(state: InterpreterState, frame: Frame, { call, object, fn }: MethodCall): void {
  const { method, receiver } = call;
  if (method === null || receiver?.kind === 'this' || STORE_READ_METHOD.test(method)) return;
  const owner = object.kind === 'instance' ? state.program.classFact(object.ref) : undefined;
  const interfaces = owner?.interfaces.map(({ name }) => name) ?? [];
  const variable = receiver?.kind === 'name' || receiver?.kind === 'member' ? receiver.name : '';
  const names = [variable, owner?.name ?? '', ...interfaces];
  const isStore = names.some((name) => STORE_PORT.test(name));
  if (!isStore && !(interfaces.length > 0 && PORT_WRITE_METHOD.test(method))) return;
  if (names.some((name) => applies(CACHE_OR_LOGGER, name, state.disabledHeuristics))) return;
  const kinds = kindsIn(frame.nodes);
  if ((['write', 'staged', 'store', 'publish', 'transaction'] as const).some((kind) => hasKind(kinds, kind))) return;
  const calls = listOutsideCalls(state, state.program.functionFact(fn.file, fn.id), MAX_DEPTH);
  // A database that is modelled would have shown its write.
  if (calls.some(([, { effects }]) => effects.read)) return;
  if (!calls.some((each) => mayStore(state, each, isStore))) return;
  const doubts = collect(frame, () => pushDoubt(frame, call, 'write', method));
  // In front, so that a doubt inside the method is the one that is shown.
  frame.nodes.unshift(...doubts.map((doubt) => ({ ...doubt, advice: ADVICE })));
}

/** Returns the calls by which a function and its helpers leave the project's code. */
function listOutsideCalls(state: InterpreterState, fn: FunctionFact, depth: number): readonly OutsideCall[] {
  if (depth === 0) return [];
  return expressionsBelow(fn.body).flatMap((fact) => {
    const call = fact.kind === 'call' ? state.calls.get(fact) : undefined;
    if (fact.kind !== 'call' || call === undefined) return [];
    if (call.callee.kind !== 'project') return [[fact, call] as const];
    return call.callee.functions
      .flatMap(({ span }) => state.program.functionAt(span) ?? [])
      .flatMap((callee) => listOutsideCalls(state, callee, depth - 1));
  });
}

/** `isStore`: the class is named as a store, so that a cache server, a file or a client of unknown type may hold its data too. */
function mayStore(state: InterpreterState, [fact, { callee }]: OutsideCall, isStore: boolean): boolean {
  const isCommand = fact.waited || fact.discarded || fact.returned === true;
  if (callee.kind === 'project' || (state.isJavaScript && !isCommand)) return false;
  const name = callee.kind === 'unknown' ? callee.text : (callee.member ?? '');
  if (STORE_READ_METHOD.test(name) && name !== 'query') return false;
  if (callee.kind === 'unknown') return isStore && fact.awaited && state.isJavaScript && callee.isOfLanguage === false;
  const { module } = callee;
  if (!state.isJavaScript) return !KNOWN_IN_PHP.test(module);
  if (isBuiltin(module)) return isStore && FILE_SYSTEM.test(module);
  if (observers.has(module) && harmless[module] !== 'no-store') return false;
  if (state.catalog.isStore(module)) return false;
  return isStore || (state.catalog.isForeign(module) && !(module in harmless));
}
