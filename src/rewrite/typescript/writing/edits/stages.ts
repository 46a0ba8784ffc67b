/** Finds where a handler's scopes state their stage, and changes it to outbox-only. */
import type { CodemodResult } from '../../../../core/outcome.js';
import { isWithin } from '../../../../core/place.js';
import { findImpliedStage, OUTBOX_SCOPE_NAMES } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, walk } from '../../../../editing/ast.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { Verdict } from '../../../engine/verdict.js';
import { Code } from '../../reading/code/code.js';
import { findEventOf } from '../../reading/code/event-syntax.js';
import { findScopeDecorator } from '../../reading/code/scope-syntax.js';
import { describe, fileOf, rangeOf } from '../../reading/code/steps.js';
import { findTransactionCallers } from '../../reading/region/callers.js';
import { propertyOf } from '../../reading/values/constants.js';
import { replaceImport } from './replace-import.js';
import { ScopeEdits } from './scope-edits.js';

/** The value of the option `stage`, or a callee such as `dualPublish`. */
type StageNode = ts.Node;

/** Returns the stage of each scope through which a publish of a handler runs: its own, or else its callers'. */
export function findStages(findings: HandlerFindings, context: CodemodContext): readonly StageNode[] {
  const code = new Code(context);
  const handler = code.functionAt(findings[0].handler.span);
  const sites = findings.flatMap(({ publish }) => [...publish.path, publish]);
  const stages: StageNode[] = [];
  const add = (node: ts.Node): void => {
    const stage = findStage(code, node);
    if (stage !== null && !stages.includes(stage)) stages.push(stage);
  };
  if (handler !== null) {
    add(handler);
    walk(handler, (node) => {
      if (ts.isCallExpression(node) && sites.some(({ span }) => isWithin(span, rangeOf(node)))) add(node);
    });
  }
  if (stages.length > 0) return stages;
  for (const { fn } of findTransactionCallers(code, findings)) add(fn.parent);
  return stages;
}

/** Returns the calls of `outboxEvent` whose `store` runs a publish of a handler. */
export function findEvents(findings: HandlerFindings, context: CodemodContext): readonly ts.CallExpression[] {
  const handler = new Code(context).functionAt(findings[0].handler.span);
  const sites = findings.flatMap(({ publish }) => [...publish.path, publish]);
  const stores = (handler === null ? [] : callsIn(handler)).filter((call) =>
    sites.some(({ span }) => isWithin(span, rangeOf(call))),
  );
  return [...new Set(stores.flatMap((call) => findEventOf(call, 'store') ?? []))];
}

function findStage(code: Code, node: ts.Node): StageNode | null {
  const call = ts.isCallExpression(node) ? node : findScopeDecorator(node);
  if (call?.arguments[0] === undefined) return null;
  const name = call === node ? (code.generatedName(call) ?? '') : call.expression.getText();
  if (!OUTBOX_SCOPE_NAMES.includes(name)) return null;
  if (findImpliedStage(name) !== null) return call.expression;
  const stage = propertyOf(code, { node: call.arguments[0], frame: null }, 'stage')?.node;
  return stage !== undefined && ts.isStringLiteralLike(stage) ? stage : null;
}

/** Changes only the stages. A wrapper around the client keeps its direct publish, which its other callers still use. */
export function toOutboxOnly(
  stages: readonly StageNode[],
  events: readonly ts.CallExpression[],
  context: CodemodContext,
): CodemodResult {
  const verdict = new Verdict(context.answers);
  const edits = new ScopeEdits(new Code(context), verdict);
  for (const event of events) addStoreOnly(edits, verdict, event);
  for (const { file, start, end } of stages.filter(ts.isStringLiteralLike).map(rangeOf))
    edits.set.replace(file, { start: start + 1, end: end - 1 }, 'outbox-only');
  const callees = stages.filter(
    (each) => !ts.isStringLiteralLike(each) && findImpliedStage(each.getText()) !== 'outbox-only',
  );
  for (const uses of Map.groupBy(callees, (each) => `${fileOf(each)} ${each.getText()}`).values()) {
    const name = uses.some(({ parent }) => ts.isDecorator(parent.parent)) ? 'StoreOnly' : 'storeOnly';
    for (const callee of uses) {
      edits.set.replace(fileOf(callee), rangeOf(callee), name);
      edits.needFunction(callee, name);
    }
    replaceImport(edits.set, uses, name);
  }
  if (verdict.reasons.length > 0) return { kind: 'blocked', reasons: verdict.reasons, questions: [], snippet: null };
  return { kind: 'edits', edits: edits.finish(), followUps: [] };
}

function addStoreOnly({ set }: ScopeEdits, verdict: Verdict, event: ts.CallExpression): void {
  const [routes = event, options] = event.arguments;
  const file = fileOf(event);
  if (options === undefined) return set.insert(file, routes.end, ', { storeOnly: true }');
  if (!ts.isObjectLiteralExpression(options))
    return verdict.refuse('no-codemod', `Add 'storeOnly: true' to ${describe(options)} by hand.`);
  const present = options.properties.find(({ name }) => name?.getText() === 'storeOnly');
  const last = options.properties.at(-1);
  if (present !== undefined) set.replace(file, rangeOf(present), 'storeOnly: true');
  else if (last === undefined) set.replace(file, rangeOf(options), '{ storeOnly: true }');
  else set.insert(file, last.end, ', storeOnly: true');
}
