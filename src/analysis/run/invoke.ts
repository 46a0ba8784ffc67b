import { optionsOf } from '../values/options.js';
import type { FunctionRef } from '../../core/finding.js';
import { eventSource, noteOwnListener, toldBy } from '../buses/own-buses.js';
import { pushOwnPublish, takesPart } from '../effects/call-publish.js';
import type { CallNode, Node } from '../effects/effects.js';
import { passedParameter } from '../effects/messages.js';
import { isCaught } from '../effects/retries.js';
import { askedResult, namedResult } from '../values/generics.js';
import { mayBeChange } from '../values/texts.js';
import { givenTo, orElse, UNKNOWN, type FunctionValue, type Value } from '../values/values.js';
import { leftOver, runCallbacks } from './callbacks.js';
import type { Call } from './calls.js';
import { handOver } from './closures.js';
import { functionKey, functionRef, homeOf, lineAt, spanOf, type Frame, type Machine } from './machine.js';
import { isIdle, pushCall, pushIdleCall } from './push-calls.js';
import { runFunction } from './run.js';
import { callSpecial } from './special-calls.js';

/** What a function does, in the transaction that each call of it runs in. */
function bodyOf(machine: Machine, { within }: FunctionValue, body: readonly Node[]): readonly Node[] {
  if (within === undefined || body.length === 0) return body;
  const { file, start } = within.site.span;
  return [{ kind: 'scope', transaction: within, ambient: 'all', body, line: lineAt(machine, file, start) }];
}

function interceptedOf({ isBare, preset, isUnseen }: FunctionValue): CallNode['intercepted'] {
  if (isBare !== true || preset === undefined) return undefined;
  return isUnseen === true ? 'unseen' : 'seen';
}

/** Calls a function of the project. */
export function invoke(
  machine: Machine,
  frame: Frame,
  fn: FunctionValue,
  call: Call,
  isGuess: boolean,
  among?: CallNode['among'],
): { value: Value; ref: FunctionRef } {
  const fact = machine.program.functionFact(fn.file, fn.id);
  const ref = functionRef(machine, fn.file, fact);
  if (fn.isNext === true && call.args.length > 0) return { value: UNKNOWN, ref };
  if (fn.isBare !== true && fn.isNext !== true) machine.called.add(functionKey(fn.file, fn.id));
  const special = machine.special(fn.file, ref.name);
  if (special !== undefined) return { value: callSpecial(machine, frame, special, call), ref };
  const [home, preset] = [homeOf(machine, fn.file, fact), fn.preset ?? []];
  // Kept by the function, and called by nobody that the code shows: they run on their own.
  if (call.fact.args.some(({ kind }) => kind === 'function')) handOver(machine, call.args);
  const event = eventSource(machine.program.facts(fn.file), fact);
  const isOwnBus = event !== null && (event.parameter ?? preset.length) >= preset.length;
  if (isOwnBus)
    pushOwnPublish(machine, frame, ref.name, toldBy(machine, frame, event, call, fn), takesPart(machine, call));
  noteOwnListener(machine, frame, call.fact, fn);
  const summary = runFunction(machine, {
    value: fn,
    args: givenTo(fn, call.args),
    options: optionsOf(machine, frame, { fn, call }),
    home,
  });
  frame.reads ||= summary.reads;
  const callback = leftOver({ fact: call.fact, args: givenTo(fn, call.args) }, fact);
  const awaited = call.fact.awaited || fn.isWaited === true || callback !== null;
  const body = bodyOf(machine, fn, summary.nodes);
  if (isIdle(body)) pushIdleCall(frame, body, fact.isAsync && awaited);
  else {
    const span = spanOf(frame.file, call.fact);
    const { discarded, returned, taken, line } = call.fact;
    pushCall(
      frame,
      awaited === call.fact.awaited ? call.fact : { ...call.fact, awaited, kept: null },
      {
        kind: 'call',
        span,
        line,
        caller: frame.home,
        callee: ref,
        home,
        body,
        isGuess,
        among,
        isOwnBus,
        isOnHandle: fn.isOnHandle,
        detached: fact.isAsync && !awaited,
        intercepted: interceptedOf(fn),
        isGivenChange: call.args.some(mayBeChange),
        isCaught: isCaught(frame.scope),
        result: discarded ? 'dropped' : returned === true ? 'returned' : undefined,
        isTaken: taken,
        args: [
          ...preset.map(() => ({ span, parameter: null })),
          ...call.fact.args.map((arg) => ({
            span: spanOf(frame.file, arg),
            parameter: passedParameter(machine.program, frame.file, frame.scope, arg),
          })),
        ],
      },
      fact.isAsync,
    );
  }
  if (callback !== null) runCallbacks(machine, frame, { ...call, args: [callback] }, [UNKNOWN, summary.value]);
  const value = askedResult(
    machine,
    summary.value,
    { file: frame.file, typeArgs: call.fact.typeArgs },
    { file: fn.file, returns: fact.returns },
  );
  return {
    value: value.kind === 'unknown' ? orElse(namedResult(machine, fn, fact, givenTo(fn, call.args)), value) : value,
    ref,
  };
}
