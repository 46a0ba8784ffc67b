import type { Expression } from '../../../ir/facts.js';
import type { Node } from '../../domain/effects.js';
import { allAlternatives, alternatives, type Value } from '../../domain/values.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { definitionOf } from '../../interpreter/definitions.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { MODULE } from '../../symbols/keys.js';

/** The methods that a stream runs, in order. In a class they begin with `_`. */
const STREAM_METHODS = ['transform', 'write', 'writev', 'flush', 'final'];
const PIPELINES = /^(?:stream:(?:promises\.)?pipeline|pump:.*)$/;
/** Calls that return a finite stream. A socket or consumer also emits `data`, but for the life of the process. */
const SOURCES = /^(?:createReadStream|createInterface|pipe|stream|cursor|parse(?:File|Stream|String)?)$/;
const ITEM_EVENTS = new Set(['data', 'line']);
const END_EVENTS = new Set(['end', 'finish', 'close']);
/** Maximum number of calls and variables between a listener and the source of its stream. */
const MAX_DEPTH = 8;

/** Returns the stream methods passed as options, `new Writable({ write })`, or null for other constructors. */
export function streamMethods(module: string, [options]: readonly Value[]): ReadonlyMap<string, Value> | null {
  if (module !== 'stream' || options?.kind !== 'object') return null;
  return new Map(
    [...options.fields].filter(([name]) => STREAM_METHODS.includes(name)).map(([name, fn]) => [`_${name}`, fn]),
  );
}

/** Whether a library function, `module:name`, pipes its stream arguments into each other. */
export function isPipeline(name: string): boolean {
  return PIPELINES.test(name);
}

/** Runs the project's stream methods and the plain functions among the arguments: `pipeline(rows, new Importer(), done)`. */
export function runStreams(state: InterpreterState, frame: Frame, call: Call): void {
  for (const stream of allAlternatives(call.args)) {
    const work =
      stream.kind === 'instance' || stream.kind === 'external'
        ? STREAM_METHODS.flatMap((name) => alternatives(memberValue(state, frame, stream, `_${name}`)))
        : [stream];
    const waited: Call = { ...call, fact: { ...call.fact, awaited: true, kept: null } };
    for (const fn of work)
      if (fn.kind === 'function')
        frame.nodes.push(...untilCalledBack(collect(frame, () => runInPlace(state, frame, fn, waited, []))));
  }
}

/** Waits for the pending effects: a stream calls back when its work is done, and only then does the next one continue. */
function untilCalledBack(nodes: readonly Node[]): readonly Node[] {
  return nodes.length === 0 ? nodes : [...nodes, { kind: 'settled', until: null }];
}

/** Runs the pipe targets and listeners of a stream that the function opened: `createReadStream(file).on('data', save)`. Returns whether the call adds such a listener. */
export function followStream(state: InterpreterState, frame: Frame, call: Call): boolean {
  if (frame.ref.name === MODULE) return false;
  if (call.method === 'pipe')
    runStreams(state, frame, { ...call, args: allAlternatives(call.args).filter(({ kind }) => kind !== 'function') });
  const [event] = call.args;
  if ((call.method !== 'on' && call.method !== 'once') || event?.kind !== 'string') return false;
  if (!(ITEM_EVENTS.has(event.value) || END_EVENTS.has(event.value)) || !isOpenedIn(frame, call.receiver)) return false;
  const body = collect(frame, () => runStreams(state, frame, call));
  if (body.length > 0)
    frame.nodes.push(
      ITEM_EVENTS.has(event.value) ? { kind: 'loop', body, rows: null, hasItems: true } : { kind: 'inline', body },
    );
  return true;
}

/** Whether a stream comes from one of the `SOURCES`, following local variables and chained calls. */
function isOpenedIn(frame: Frame, stream: Expression | null, depth = 0): boolean {
  if (stream === null || depth > MAX_DEPTH) return false;
  if (stream.kind === 'name') return isOpenedIn(frame, definitionOf(frame.scope, stream.name), depth + 1);
  if (stream.kind === 'await') return isOpenedIn(frame, stream.of, depth + 1);
  const callee = stream.kind === 'call' ? stream.callee : null;
  if (callee?.kind !== 'name' && callee?.kind !== 'member') return false;
  return SOURCES.test(callee.name) || (callee.kind === 'member' && isOpenedIn(frame, callee.object, depth + 1));
}
