/**
 * Asks about a stored call, and writes it. The sends inside the publisher are captured too, so that they carry the row's
 * id and report their outcome:
 *
 *   await capture(storedCall('reminders.plan'), this.reminders).plan(id, dueAt);
 */
import { note, type Note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, isInside } from '../../../editing/ast.js';
import { declaredNames, findVariable } from '../../../editing/scope.js';
import { quoted } from '../../../editing/style.js';
import { storedCallQuestion } from '../../engine/questions/stored-call.js';
import { listLines } from '../../engine/questions/protection.js';
import { questionId } from '../../engine/verdict.js';
import { callName, isPlainFunction } from '../reading/calls/package-publish.js';
import { wrapCall } from '../writing/capture/capture-package.js';
import { writeCaptures } from '../writing/capture/publish-rules.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, levelsOf, isStoredCall, type PublishStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { findHome, mayBeMadeLate, runsInRequest } from '../writing/recovery/offer.js';
import { findRecipe } from '../writing/recovery/recipe.js';
import { importOf } from '../reading/values/client-source.js';
import { assignsOuterState } from '../rules/outer-state.js';
import { findPublisher, type Publisher, type Work } from './publishers.js';
import type { Send } from './sends.js';
import { listGivenValues } from '../rules/stored-arguments.js';

export function storedCallId({ fn }: Publisher, call: ts.CallExpression): string {
  return questionId('entry', fileOf(fn ?? call), methodOf(call));
}

export function writeStoredCall(state: ScopeState, { step, isInTransaction, ahead }: Send): void {
  const { code, edits, verdict } = state;
  const { call } = step;
  const publisher = step.isCaptured ? null : findPublisher(code, call);
  if (publisher === null) return;
  if (!outlivesRequest(state, step, publisher))
    verdict.refuse('client-unknown', `Recovery cannot repeat ${describe(call)} outside its request.`);
  if (publisher.changesState && isInTransaction && ahead === null)
    verdict.refuse('publisher-does-more', `What ${describe(call)} changes would no longer be part of its transaction.`);
  const { fn, sends, work, fallback, hidesFailure, alwaysSends, sendsSeveral } = publisher;
  const listWork = (...kinds: readonly Work['kind'][]): readonly string[] => [
    ...new Set(
      work
        .filter(({ kind }) => kinds.includes(kind))
        .map(({ node }) => (isFunctionNode(node) ? `parts of ${describe(node.name ?? node)}` : describe(node))),
    ),
  ];
  const mustSend = hidesFailure && alwaysSends && fallback === null;
  verdict.decide(
    storedCallQuestion(storedCallId(publisher, call), {
      name: step.method,
      lines: fn === null ? [] : listLines(fileOf(fn), fn.getSourceFile().text, fn.getStart(), fn.end),
      harmless: listWork('broker', 'read'),
      removals: listWork('removal'),
      effects: listWork('effect'),
      writes: listWork('write'),
      unfollowed: listWork('unfollowed'),
      mayRemember: publisher.mayRemember || (fn !== null && assignsOuterState(code, fn)),
      isWatched: sends.length > 0,
      hasFallback: fallback !== null,
      maySkipSilently: (hidesFailure || !alwaysSends) && !mustSend,
    }),
  );
  if (!edits.isNew(call, 'send')) return;
  const onlyUsesBroker =
    (work.length > 0 || sends.length === 0) && listWork('read', 'write', 'effect', 'unfollowed').length === 0;
  const options = Object.entries({ onlyUsesBroker, mustSend, hasFallback: fallback !== null, sendsSeveral })
    .filter(([, isSet]) => isSet)
    .map(([name]) => `${name}: true`);
  const name = quoted(edits.set.open(fileOf(call)).style, callName(code, step));
  wrapCall(
    state,
    step,
    options.length === 0 ? `storedCall(${name})` : `storedCall(${name}, { ${options.join(', ')} })`,
  );
  edits.need(call, 'storedCall', 'buses/call');
  writeCaptures(state, new Map(sends.map((send) => [send, null])));
  writeClasses(state, call);
}

/** Names the classes that are constructed for the call, since the runtime cannot search an ES module or a bundle. */
function writeClasses({ code, edits }: ScopeState, call: ts.CallExpression): void {
  const source = call.getSourceFile();
  const made = listGivenValues(code, call)
    .filter(ts.isNewExpression)
    .map(({ expression }) => expression);
  const isOfModule = (node: ts.Node): boolean => {
    const [name = ''] = node.getText().split('.');
    if (node.getSourceFile() !== source || enclosingFunction(findVariable(node, name) ?? source) !== null) return false;
    return (
      importOf(code, source, name) !== null || source.statements.some((each) => declaredNames(each).includes(name))
    );
  };
  const names = made
    .filter(isOfModule)
    .map((each) => each.getText())
    .filter((name) => edits.isNew(source, `class ${name}`));
  const statement = source.statements.find((each) => isInside(call, each));
  if (names.length === 0 || statement === undefined) return;
  const { text, style } = edits.set.open(source.fileName);
  const end = ts.getTrailingCommentRanges(text, statement.end)?.at(-1)?.end ?? statement.end;
  edits.set.insert(
    source.fileName,
    end,
    `${style.eol.repeat(2)}storedClasses(() => [${names.join(', ')}])${style.semicolon}`,
  );
  edits.need(call, 'storedClasses', 'buses/call');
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
  const host = fn && enclosingFunction(fn);
  // A closure may read the variables of its request, and a local function cannot be named elsewhere.
  const isLocal =
    fn !== null &&
    host !== null &&
    ts.isFunctionDeclaration(fn) &&
    isPlainFunction(step) &&
    fileOf(fn) === fileOf(step.call);
  if (isLocal || levelsOf(step).some(({ frame }) => frame.fn === host)) return false;
  const recipe = findRecipe(code, steps, step);
  const home = recipe && findHome(recipe);
  if (home === null || runsInRequest(home, step)) return false;
  return ![home, ts.findAncestor(fn ?? undefined, ts.isClassLike) ?? home].some((each) => mayBeMadeLate(code, each));
}
