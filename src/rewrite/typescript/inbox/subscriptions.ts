/** Reads the code that subscribes a function: the call that it is passed to, or the factory that makes it. */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import type { Code } from '../shared/trace/code.js';
import { methodOf } from '../shared/trace/external-calls.js';
import { sourcesOf } from '../shared/trace/sources.js';

/** Returns how the source names what a callback is subscribed to: the first argument of that call, or else its receiver. */
export function subscriptionLabel(fn: FunctionNode | null): string | null {
  const call = ts.findAncestor(fn?.parent, (node) => (ts.isStatement(node) ? 'quit' : ts.isCallOrNewExpression(node)));
  if (call === undefined || !ts.isCallOrNewExpression(call)) return null;
  const texts = [call.arguments?.[0], call.expression].map((node) => node?.getText().replace(/^this\./, '') ?? '');
  return texts.find((text) => /^[a-z_][\w.]*$/i.test(text)) ?? null;
}

/**
 * Returns a call of the factory around a subscriber that the analysis has not run, if the subscriber calls what the factory is
 * given. That function would run in the inbox without having been checked.
 */
export function findUnreadUse(code: Code, subscriber: FunctionNode): ts.Node | undefined {
  const factory = ts.findAncestor(subscriber.parent, isFunctionNode);
  const name = ts.getNameOfDeclaration(factory)?.getText();
  const isGivenCallee = (each: ts.Identifier): boolean =>
    ts.isCallExpression(each.parent) &&
    each.parent.expression === each &&
    findVariable(each, each.text)?.parent === factory;
  if (name === undefined) return undefined;
  if (ts.isCallOrNewExpression(subscriber.parent)) return undefined;
  if (!identifiersIn(subscriber).some(isGivenCallee)) return undefined;
  const isUnread = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && methodOf(node) === name && code.resolved(node) === undefined;
  return sourcesOf(code)
    .filter(({ text }) => text.includes(name))
    .flatMap(({ file }) => code.project.source(file) ?? [])
    .flatMap((source) => findIn(source, isUnread) ?? [])[0];
}
