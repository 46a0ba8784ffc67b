/**
 * Finds the functions that other scopes and handlers still run. If two rewritten handlers share a publisher, the undo
 * of one has to leave the `capture(…)` in that publisher for the other.
 *
 * A place is a function, named by its file and the names around it, such as `src/events.ts#Events.placed`.
 */
import { readWay } from '../../../outbox-code/node/route-recovery.js';
import { analyseState } from '../../../analysis/recent.js';
import type { Config } from '../../../core/config.js';
import { SCOPE_NAMES } from '../../../core/scope-names.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, findCall, isFunctionNode, walk, type FunctionNode } from '../../../editing/ast.js';
import { projectOf } from '../../../editing/project.js';
import type { Workspace } from '../../../workspace/workspace.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { contextFor } from '../../engine/context.js';
import type { Hunk } from '../../engine/hunks.js';
import { keptStage, type UndoRecord } from '../../engine/undo-records.js';
import { Verdict } from '../../engine/verdict.js';
import { isEventCall } from '../reading/code/event-syntax.js';
import { Code } from '../reading/code/code.js';
import { findScopeDecorator, isScopeCall } from '../reading/code/scope-syntax.js';
import { fileOf, levelsOf, rangeOf, type TraceStep } from '../reading/code/steps.js';
import { offersForOthers } from '../writing/recovery/injected-offers.js';
import { Tracer } from '../reading/trace/tracer.js';
import { placeOf } from './places.js';

/** Returns the functions, as `placeOf` names them, that run in a scope other than those that `isUndone` picks. */
export function placesInScopes(
  workspace: Workspace,
  config: Config,
  isUndone: (scope: ts.Node) => boolean,
): ReadonlySet<string> {
  const callbacks = findRewrites(workspace)
    .filter((scope) => !isUndone(scope))
    .flatMap(workOf);
  if (callbacks.length === 0) return new Set();
  const input = { workspace, config, analysis: analyseState('current', workspace, config) };
  return new Set(
    callbacks.flatMap((callback) => [...reachedFrom(callback, contextFor(input, fileOf(callback), {}))]).map(placeOf),
  );
}

function listOffered(text: string): readonly (string | undefined)[] {
  return [...text.matchAll(/\brecoverWith\(\s*['"]([^'"]+)/g)].map(([, name]) => name);
}

/** True if a hunk has a `recoverWith` for the client of a route that a remaining scope names, unless that scope's file has its own. */
export function offersClientOfScope(
  workspace: Workspace,
  hunkFile: string,
  { from }: Hunk,
  isUndone: (scope: ts.Node) => boolean,
): boolean {
  const clients = listOffered(from.join(''));
  if (clients.length === 0) return false;
  const project = projectOf(workspace);
  const routes = project
    .filesMentioning('recoverRoute(')
    .flatMap((file) => readWay(project.text(file) ?? '') ?? [])
    .filter(({ client }) => client !== null && clients.includes(client))
    .map(({ route }) => route);
  const isBorrowed = offersForOthers(project, hunkFile);
  const hasOwnOffer = (scope: ts.Node): boolean =>
    !isBorrowed &&
    fileOf(scope) !== hunkFile &&
    clients.every((client) => listOffered(scope.getSourceFile().text).includes(client));
  return findRewrites(workspace).some(
    (scope) =>
      !isUndone(scope) &&
      !hasOwnOffer(scope) &&
      scope
        .getText()
        .split(/[^\w$]+/)
        .some((word) => routes.includes(word)),
  );
}

/**
 * Returns the publishers, as `placeOf` names them, whose `noteSend` a handler other than the undone ones relies on.
 * `noteSend(client)` records each successful send on its outbox row.
 */
export function placesOfNotedSends(
  workspace: Workspace,
  config: Config,
  undone: readonly UndoRecord[],
  others: readonly UndoRecord[],
): readonly string[] {
  const kept = others.filter(({ stage }) => stage === keptStage);
  if (![...undone, ...kept].flatMap(({ files }) => files).some(({ patch }) => patch.includes('noteSend('))) return [];
  const project = projectOf(workspace);
  return analyseState('current', workspace, config).result.findings.flatMap(({ handler, stage, publish }) => {
    const isOther =
      stage === 'dual-publish' && undone.every(({ file, name }) => handler.file !== file || handler.name !== name);
    if (!isOther || publish.path.length === 0) return [];
    const source = project.source(publish.span.file);
    const call = source === null ? null : findCall(source, publish.span);
    if (call?.expression.getText().startsWith('noteSend(') !== true) return [];
    return placeOf(call);
  });
}

/** Returns the functions that a scope runs: the callbacks of its call, or the decorated method. For an event, its handler. */
export function workOf(scope: ts.Node): readonly FunctionNode[] {
  if (isEventCall(scope)) return [enclosingFunction(scope) ?? []].flat();
  const nodes: readonly ts.Node[] = ts.isCallExpression(scope) ? scope.arguments : [scope];
  return nodes.filter(isFunctionNode);
}

/** Returns the scopes, and the calls of `outboxEvent`. Both rely on edits in the functions that they run. */
function findRewrites(workspace: Workspace): readonly ts.Node[] {
  const project = projectOf(workspace);
  const sources = project.filesMentioning('outboxEvent').flatMap((file) => project.source(file) ?? []);
  return [...findScopes(workspace), ...sources.flatMap((source) => callsIn(source).filter(isEventCall))];
}

/** Returns the calls that open a scope, and the methods whose decorator does. */
export function findScopes(workspace: Workspace): readonly ts.Node[] {
  const project = projectOf(workspace);
  const scopes: ts.Node[] = [];
  for (const file of new Set(SCOPE_NAMES.flatMap((name) => project.filesMentioning(`${name}(`)))) {
    const source = project.source(file);
    if (source === null || /function [wW]ith(?:Out|In)box\b/.test(source.text)) continue;
    walk(source, (node) => {
      if (isScopeCall(node)) scopes.push(node);
      if (findScopeDecorator(node) !== null) scopes.push(node);
    });
  }
  return scopes;
}

/** Returns the steps of a scope's work. */
export function traceScope(callback: FunctionNode, code: Code): readonly TraceStep[] {
  const { body } = callback;
  if (body === undefined) return [];
  const { analysis, answers } = code.context;
  const top = ts.isBlock(body) ? body.statements : [ts.factory.createExpressionStatement(body)];
  const root = { parent: null, site: null, kind: 'root', fn: callback, statements: top } as const;
  return new Tracer(code, analysis.result.findings, new Verdict(answers)).trace(root, { isBounded: false });
}

/**
 * Returns a scope's callback and all functions that it runs. The tracer finds listeners and callbacks. The call graph
 * adds the functions in which the tracer records no step, such as one that only defers a call.
 */
export function reachedFrom(callback: FunctionNode, context: CodemodContext): ReadonlySet<ts.Node> {
  const code = new Code(context);
  if (callback.body === undefined) return new Set();
  const steps = traceScope(callback, code);
  const functions = new Set([callback, ...steps.flatMap(levelsOf).map(({ frame }) => frame.fn)]);
  for (const fn of functions) {
    const spans = context.analysis
      .callsIn(rangeOf(fn))
      .flatMap(({ callee }) => (callee.kind === 'project' ? callee.functions : []))
      .map(({ span }) => span);
    for (const span of spans) {
      if (code.isGenerated(span.file)) continue;
      const called = code.functionAt(span);
      if (called !== null) functions.add(called);
    }
  }
  return functions;
}
