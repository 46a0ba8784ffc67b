/** Finds the option `stage: 'dual-publish'` of a handler's scopes, and changes it to `outbox-only`. */
import type { CodemodResult } from '../../../../core/outcome.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { walk } from '../../../../editing/ast.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { findTransactionCallers } from '../trace/callers.js';
import { Code } from '../trace/code.js';
import { propertyOf } from '../trace/constants.js';
import { findDecoratorOptions } from '../trace/scope-decorator.js';
import { rangeOf } from '../trace/trace.js';

/** Returns the `stage` of each `withOutbox` through which a publish of a handler runs: its own, or else its callers'. */
export function findStages(findings: HandlerFindings, context: CodemodContext): readonly ts.StringLiteralLike[] {
  const code = new Code(context);
  const handler = code.functionAt(findings[0].handler.span);
  const sites = findings.flatMap(({ publish }) => [...publish.path, publish]);
  const stages: ts.StringLiteralLike[] = [];
  const add = (node: ts.Node): void => {
    const isScopeCall = ts.isCallExpression(node) && code.generatedName(node) === 'withOutbox';
    const options = isScopeCall ? node.arguments[0] : findDecoratorOptions(node);
    if (options === undefined || options === null) return;
    const stage = propertyOf(code, { node: options, frame: null }, 'stage')?.node;
    if (stage !== undefined && ts.isStringLiteralLike(stage) && !stages.includes(stage)) stages.push(stage);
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

/** Changes only the stages. A wrapper around the client keeps its legacy send, which its other callers still use. */
export function toOutboxOnly(stages: readonly ts.StringLiteralLike[]): CodemodResult {
  const edits = stages
    .map(rangeOf)
    .map(({ file, start, end }) => ({ file, start: start + 1, end: end - 1, text: 'outbox-only' }));
  return { kind: 'edits', edits, followUps: [] };
}
