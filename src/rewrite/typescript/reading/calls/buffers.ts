/**
 * Detects a publish that sends a batch collected across requests:
 *
 *     this.pending.push(event);
 *     if (this.pending.length >= 100) await producer.sendBatch(this.pending.splice(0));
 *
 * Such a publish cannot be captured: the batch holds messages of other requests, and this request's may stay behind.
 */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, enclosingFunction, findIn, isAssignment, nodesBelow } from '../../../../editing/ast.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import type { TraceFrame, PublishStep } from '../code/steps.js';
import { NEST_CLASSES } from '../values/client-source.js';

export const FILLS = /^(?:push|unshift|add|set)$/;
const DRAINS = /^(?:splice|shift|pop|clear|delete)$/;

/**
 * Returns the array or map from which a publish takes its messages, if it outlives the request and is both filled and
 * drained. Otherwise null. The search goes backwards from the publish's arguments, through local variables and the
 * arguments of its callers.
 */
export function findBuffer({ call, frame }: PublishStep): ts.Node | null {
  const seen = new Set<ts.Node>();
  const search = (root: ts.Node, at: TraceFrame): ts.Node | null => {
    if (seen.has(root)) return null;
    seen.add(root);
    let found: ts.Node | null = null;
    const visit = (node: ts.Node): void => {
      if (!ts.isIdentifier(node)) {
        const owner = ts.findAncestor(node, ts.isClassLike);
        if (owner !== undefined && isBuffer(owner, node.getText()) && outlivesRequest(owner, call)) found ??= node;
      } else found ??= searchVariable(node, at);
    };
    namesIn(root).forEach(visit);
    return found;
  };
  const searchVariable = (name: ts.Identifier, at: TraceFrame): ts.Node | null => {
    const declaration = findVariable(name, name.text);
    const fn = declaration === null ? null : enclosingFunction(declaration);
    if (declaration === null) return null;
    // A variable of the module, which all requests share.
    if (fn === null) return isBuffer(name.getSourceFile(), name.text) ? name : null;
    let declaringFrame: TraceFrame | null = at;
    while (declaringFrame !== null && declaringFrame.fn !== fn) declaringFrame = declaringFrame.parent;
    // A closure variable of a factory function that has already returned.
    if (declaringFrame === null) return isNestedIn(fn, at) || !isBuffer(fn, name.text) ? null : name;
    const holder = ts.findAncestor(declaration, (each) => ts.isParameter(each) || ts.isVariableDeclaration(each));
    // A parameter: the search goes on in the caller, if the trace has one.
    if (holder === undefined || !ts.isVariableDeclaration(holder))
      return declaringFrame.site === null || declaringFrame.parent === null
        ? null
        : searchAll(parameterSources(declaringFrame.site, declaringFrame), declaringFrame.parent);
    const loop = holder.parent.parent;
    return searchAll([ts.isForOfStatement(loop) ? loop.expression : (holder.initializer ?? [])].flat(), declaringFrame);
  };
  const searchAll = (nodes: readonly ts.Node[], at: TraceFrame): ts.Node | null =>
    nodes.reduce<ts.Node | null>((found, node) => found ?? search(node, at), null);
  return searchAll(call.arguments, frame);
}

/** Returns the variables and the fields of `this` that a node reads. */
const namesIn = oncePerObject((root: ts.Node): readonly ts.Node[] =>
  [root, ...nodesBelow(root)].filter((node) => {
    const isField = ts.isPropertyAccessExpression(node) && node.expression.kind === ts.SyntaxKind.ThisKeyword;
    return isField || (ts.isIdentifier(node) && isReference(node));
  }),
);

/**
 * Returns where a frame's parameters come from: the call's arguments, or for a callback the callee, such as
 * `list.forEach`.
 */
function parameterSources(site: ts.Expression, { kind }: TraceFrame): readonly ts.Node[] {
  if (!ts.isCallExpression(site)) return [];
  return kind === 'call' ? site.arguments : [site.expression];
}

/** True if `fn` is nested in the frame's function. */
function isNestedIn(fn: ts.Node, frame: TraceFrame): boolean {
  return fn.pos >= frame.fn.pos && fn.end <= frame.fn.end;
}

/** True for the publisher's own class or a Nest class. An aggregate also collects events, but only for one request. */
function outlivesRequest(owner: ts.ClassLikeDeclaration, call: ts.Node): boolean {
  return (
    owner === ts.findAncestor(call, ts.isClassLike) || decoratorNames(owner).some((name) => NEST_CLASSES.test(name))
  );
}

/**
 * True if functions in `root`, constructors aside, both add to the variable or field named `text` and remove from it or
 * reset it.
 */
const isBuffer = oncePerPair((root: ts.Node, text: string): boolean => {
  if (!root.getText().includes(`${text}.`)) return false;
  const occursInFunction = (test: (node: ts.Node) => boolean): boolean =>
    findIn(
      root,
      (node) =>
        test(node) && enclosingFunction(node) !== null && !ts.isConstructorDeclaration(enclosingFunction(node) ?? node),
    ) !== undefined;
  const usesMethod =
    (methods: RegExp) =>
    (node: ts.Node): boolean =>
      ts.isPropertyAccessExpression(node) && methods.test(node.name.text) && node.expression.getText() === text;
  const isReset = (node: ts.Node): boolean =>
    ts.isBinaryExpression(node) && isAssignment(node) && [text, `${text}.length`].includes(node.left.getText());
  return occursInFunction(usesMethod(FILLS)) && (occursInFunction(usesMethod(DRAINS)) || occursInFunction(isReset));
});
