/**
 * Asks about a stored call, and writes it. The sends inside the publisher are captured too, so that they carry the row's
 * id and report their outcome:
 *
 *   await capture(storedCall('reminders.plan'), this.reminders).plan(id, dueAt);
 */
import { note, type Note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction } from '../../../editing/ast.js';
import { quoted } from '../../../editing/style.js';
import { storedCallQuestion } from '../../engine/questions/stored-call.js';
import { listLines } from '../../engine/questions/protection.js';
import { questionId } from '../../engine/verdict.js';
import { callName, isPlainFunction } from '../shared/calls/package-publish.js';
import { wrapCall } from '../shared/capture/capture-package.js';
import { writeCaptures } from '../shared/capture/publish-rules.js';
import type { Code } from '../shared/code/code.js';
import { methodOf } from '../shared/code/method-name.js';
import { describe, fileOf, levelsOf, isStoredCall, type PublishStep } from '../shared/code/steps.js';
import type { ScopeState } from '../shared/edits/scope-edits.js';
import { findHome, mayBeMadeLate, runsInRequest } from '../shared/recovery/offer.js';
import { findRecipe } from '../shared/recovery/recipe.js';
import { findPublisher, type Publisher, type Work } from './publishers.js';

export function storedCallId({ fn }: Publisher, call: ts.CallExpression): string {
  return questionId('entry', fileOf(fn), methodOf(call));
}

export function writeStoredCall(state: ScopeState, step: PublishStep): void {
  const { code, edits, verdict } = state;
  const { call } = step;
  const publisher = step.isCaptured ? null : findPublisher(code, call);
  if (publisher === null) return;
  if (!outlivesRequest(state, step, publisher))
    verdict.refuse('client-unknown', `Recovery cannot repeat ${describe(call)} outside its request.`);
  const { fn, sends, work, fallback, hidesFailure, alwaysSends, sendsSeveral } = publisher;
  const listWork = (...kinds: readonly Work['kind'][]): readonly string[] => [
    ...new Set(work.filter(({ kind }) => kinds.includes(kind)).map(({ node }) => describe(node))),
  ];
  const mustSend = hidesFailure && alwaysSends && fallback === null;
  verdict.decide(
    storedCallQuestion(storedCallId(publisher, call), {
      name: step.method,
      lines: listLines(fileOf(fn), fn.getSourceFile().text, fn.getStart(), fn.end),
      harmless: listWork('broker', 'read'),
      removals: listWork('removal'),
      effects: listWork('effect'),
      isWatched: sends.length > 0,
      hasFallback: fallback !== null,
      maySkipSilently: hidesFailure && !mustSend,
    }),
  );
  if (!edits.isNew(call, 'send')) return;
  const onlyUsesBroker = (work.length > 0 || sends.length === 0) && listWork('read', 'effect').length === 0;
  const options = Object.entries({ onlyUsesBroker, mustSend, hasFallback: fallback !== null, sendsSeveral })
    .filter(([, isSet]) => isSet)
    .map(([name]) => `${name}: true`);
  const name = quoted(edits.set.open(fileOf(call)).style, callName(code, step));
  wrapCall(
    state,
    step,
    options.length === 0 ? `storedCall(${name})` : `storedCall(${name}, { ${options.join(', ')} })`,
  );
  edits.needNewer(call, 'storedCalls', 'storedCall');
  edits.need(call, 'storedCall', 'buses/call');
  writeCaptures(state, new Map(sends.map((send) => [send, null])));
}

export function hasFallback(code: Code, step: PublishStep): boolean {
  return isStoredCall(step) && (findPublisher(code, step.call)?.fallback ?? null) !== null;
}

/** Returns what an outage does if a stored call has a fallback. Otherwise null. */
export function describeFallbacks({ code }: ScopeState, sends: readonly { readonly step: PublishStep }[]): Note | null {
  const calls = sends.filter(({ step }) => hasFallback(code, step)).map(({ step }) => describe(step.call));
  if (calls.length === 0) return null;
  const others = calls.length < sends.length ? ' Recovery sends the other events later.' : '';
  return note(
    'outage',
    `If the send of ${calls.join(' or ')} fails, its own fallback runs, as today, and no event follows.${others}`,
  );
}

/** True if a restarted process has the function, and its object, without a request. */
function outlivesRequest({ code, steps }: ScopeState, step: PublishStep, { fn }: Publisher): boolean {
  const host = enclosingFunction(fn);
  // A closure may read the variables of its request, and a local function cannot be named elsewhere.
  const isLocal =
    host !== null && ts.isFunctionDeclaration(fn) && isPlainFunction(step) && fileOf(fn) === fileOf(step.call);
  if (isLocal || levelsOf(step).some(({ frame }) => frame.fn === host)) return false;
  const recipe = findRecipe(code, steps, step);
  const home = recipe && findHome(recipe);
  if (home === null || runsInRequest(home, step)) return false;
  return ![home, ts.findAncestor(fn, ts.isClassLike) ?? home].some((each) => mayBeMadeLate(code, each));
}
