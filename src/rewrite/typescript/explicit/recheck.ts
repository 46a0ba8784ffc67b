/** For `check`: finds the later edits that a rewrite would have refused, such as a new `retry` or a wrapper that drops the handle. */
import type { Finding, Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, isFunctionNode, isInside, lineOf } from '../../../editing/ast.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import type { ScopeFault } from '../../engine/scope-faults.js';
import { Code } from '../reading/code/code.js';
import { findEventOf } from '../reading/code/event-syntax.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, rangeOf } from '../reading/code/steps.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { describeDoubledEvent, passesErrorOn } from '../sending/broker-calls.js';
import { describeHookBeforeSend } from '../sending/commit-hooks.js';
import { levelAt } from '../sending/compensation.js';
import { describeLockedValue } from '../rules/locked-values.js';
import { describeUnfitMessages } from '../rules/unfit-messages.js';
import { findRepositoryOverride } from './bindings.js';
import { findChainEnd } from './by-hand/outline.js';
import { findStoredCall, listOptions } from './by-hand/written-event.js';
import { describeUnfitSetting } from './library-settings.js';
import { findMockingTest } from './mocks.js';
import { CALLBACK } from './own-placement.js';
import { needsSingleStatement } from './single-statement.js';
import { findWrapper } from './wrappers.js';

/** One call of `store`, with what stands around it. */
interface WrittenStore {
  readonly code: Code;
  readonly store: ts.CallExpression;
  readonly event: ts.CallExpression;
  /** The call whose callback has the store. Null if the handler commits by hand. */
  readonly opener: ts.CallExpression | null;
}

export function recheckExplicitForm(findings: HandlerFindings, context: CodemodContext): readonly ScopeFault[] {
  const code = new Code(context, true);
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const writes = findings.flatMap((finding) => finding.writes);
  // One fault is enough, since the same command mends them all.
  for (const store of fn === null ? [] : callsIn(fn)) {
    const event = findEventOf(store, 'store');
    if (event === null) continue;
    const written = { code, store, event, opener: findOpener(store, event) };
    const { opener } = written;
    const isAdded = opener !== null && code.generatedName(opener) === 'transaction';
    const unfit = isAdded
      ? checkAddedTransaction(
          code,
          opener,
          writes.filter((each) => isMadeIn(opener, each)),
        )
      : checkOwnTransaction(written);
    const description = unfit ?? checkSend(written, findings) ?? describeUnfitMessages(code, findings);
    if (description !== null)
      return [{ cause: 'unfit-patch', handler, culprit: { file: fileOf(store), line: lineOf(store), description } }];
  }
  return [];
}

function isMadeIn(call: ts.Node, write: Write): boolean {
  return [write, ...write.path].some(({ span }) => isWithin(span, rangeOf(call)));
}

function findOpener(store: ts.Node, event: ts.Node): ts.CallExpression | null {
  for (let fn = enclosingFunction(store); fn !== null && !isInside(event, fn); fn = enclosingFunction(fn))
    if (ts.isCallExpression(fn.parent) && methodOf(fn.parent) !== 'map') return fn.parent;
  return null;
}

function checkAddedTransaction(code: Code, call: ts.CallExpression, writes: readonly Write[]): string | null {
  const [, work = call, options] = call.arguments;
  const [setting] = writes.flatMap(({ orm, span }) => {
    const write = code.callAt(span);
    return write === null ? [] : (describeUnfitSetting(code, orm, findChainEnd(write)) ?? []);
  });
  if (setting !== undefined) return setting;
  const orms = writes.map(({ orm }) => orm);
  if (options === undefined && orms.some((orm) => needsSingleStatement(code, orm)))
    return orms.includes('mikro-orm')
      ? 'Its transaction is on an entity manager that parallel calls share.'
      : 'Its transaction can lose a deadlock or a snapshot conflict, and does not run again.';
  const handle = isFunctionNode(work) ? work.parameters[0] : undefined;
  return handle === undefined ? null : findWrappedCall(code, handle, new Set());
}

/** Follows a handle down the calls that pass it on. */
function findWrappedCall(code: Code, handle: ts.ParameterDeclaration, seen: Set<ts.Node>): string | null {
  if (seen.has(handle)) return null;
  seen.add(handle);
  for (const call of callsIn(handle.parent)) {
    const isRebuilt = /\.getRepository\(.*\.target\)[^(]*$/s.test(call.expression.getText());
    const override = isRebuilt ? findRepositoryOverride(code, methodOf(call)) : undefined;
    if (override !== undefined) return `Its write may bypass ${describe(override)} of your own repository.`;
    const at = call.arguments.findIndex((each) => each.getText() === handle.name.getText());
    for (const fn of at < 0 ? [] : calleeFunctions(code, call).filter(isFunctionNode)) {
      const next = fn.parameters[at];
      const fault = describeWrapper(code, call, fn) ?? (next && findWrappedCall(code, next, seen));
      if (fault != null) return fault;
    }
  }
  return null;
}

function describeWrapper(code: Code, call: ts.CallExpression, fn: ts.Node): string | null {
  const wrapper = isFunctionNode(fn) ? findWrapper(code, call, fn) : null;
  return wrapper && `${describe(wrapper)} may wrap ${describe(call.expression)}, and drop its added argument.`;
}

function checkOwnTransaction({ code, store, event, opener }: WrittenStore): string | null {
  // A publish that stood inside the transaction depended on its callback before.
  if (opener === null || /\binTransaction\b/.test(event.getText())) return null;
  const owners = calleeFunctions(code, opener).filter(isFunctionNode);
  const owner = owners.find(({ parameters }) => parameters.some(({ name }) => name.getText() === CALLBACK));
  const inner = owners.flatMap(callsIn).filter((call) => opensWithCallback(code, call));
  const test = findMockingTest(code, fileOf(store), [opener, ...inner]);
  if (test !== undefined) return `'${test}' may mock ${describe(opener.expression)}, and then reaches no 'store'.`;
  return owner === undefined ? null : describeWrapper(code, opener, owner);
}

function checkSend({ code, store, event }: WrittenStore, findings: readonly Finding[]): string | null {
  const options = listOptions(event);
  if (options.includes('inTransaction')) {
    const locked = describeLockedValue(code, levelAt(store));
    return locked === null ? describeHookBeforeSend(code, null) : `Its message follows the commit, but ${locked}.`;
  }
  const send = callsIn(enclosingFunction(event) ?? event).find((call) => findEventOf(call, 'send') === event);
  if (send === undefined || options.includes('withdraw') || /\bstoredCall\(/.test(store.getText())) return null;
  const [doubled = null] = findings.flatMap((finding) => {
    const { publish } = finding;
    const [call, ...way] = [publish, ...publish.path].flatMap(({ span }) => code.callAt(span) ?? []);
    if (call === undefined || !ts.isCallExpression(call) || findStoredCall(event, finding) === undefined) return [];
    const reachesSend = [call, ...way].every((each) => passesErrorOn(code, each));
    return (reachesSend ? describeDoubledEvent(code, levelAt(send), call) : null) ?? [];
  });
  return doubled;
}

function opensWithCallback(code: Code, call: ts.CallExpression): boolean {
  const { callee, effects } = code.resolved(call) ?? {};
  return callee?.kind === 'external' && effects?.transaction === true && call.arguments.some(isFunctionNode);
}
