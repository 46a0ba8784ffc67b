/**
 * Finds and checks the publishers: the project's functions between a handler and its publish. The relay bypasses them,
 * so they must not do anything that it would have to repeat.
 */
import type { Finding } from '../../../../core/finding.js';
import type { Span } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorNames,
  findCall,
  findFunction,
  findIn,
  functionLabel,
  isAssignment,
  isInside,
  lineOf,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findOverride } from '../../../../editing/overrides.js';
import { bindingNames, findVariable, isReference, referencedNames } from '../../../../editing/scope.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { isLogging } from '../../reading/calls/observing-calls.js';
import { describe } from '../../reading/code/steps.js';

/** A function on the way to the publish, and its call that leads on. */
export interface Publisher {
  readonly file: string;
  readonly fn: FunctionNode;
  readonly next: ts.CallExpression;
}

/** Returns the publishers of a finding, outermost first. Refuses if one cannot be found in the source. */
export function publishersOf({ publish }: Finding, context: CodemodContext): readonly Publisher[] {
  return [...publish.path, publish].slice(1).map(({ span, file, line }) => {
    const source = context.analysis.sourceFile(span.file);
    const fn = source === null ? null : outermostFunction(source, span, context);
    const next = source === null ? null : findCall(source, span);
    if (fn === null || next === null)
      refuse(
        'message-built-elsewhere',
        `The call in ${file}:${line}, on the way to the publish, cannot be followed. Publish in the handler, or through a plain function that takes the finished event.`,
      );
    return { file: span.file, fn, next };
  });
}

/** A call as it was before a captured rewrite moved its arguments to `captureCall`. */
export interface WrittenCall {
  /** The call, or the `captureCall` around it. */
  readonly node: ts.CallExpression;
  readonly args: readonly ts.Expression[];
}

/** Returns a call's real arguments, also of `captureCall(…, { args: [a, b] }, (...args) => send(...args))`. */
export function asWritten(call: ts.CallExpression): WrittenCall {
  const [spread] = call.arguments;
  const isForwarded = call.arguments.length === 1 && spread !== undefined && ts.isSpreadElement(spread);
  const around = isForwarded ? findVariable(call, spread.expression.getText())?.parent.parent : undefined;
  if (around === undefined || !ts.isCallExpression(around) || around.expression.getText() !== 'captureCall')
    return { node: call, args: call.arguments };
  const [, options] = around.arguments;
  const fields: readonly ts.ObjectLiteralElementLike[] =
    options !== undefined && ts.isObjectLiteralExpression(options) ? options.properties : [];
  const args = fields.filter(ts.isPropertyAssignment).find(({ name }) => name.getText() === 'args')?.initializer;
  return { node: around, args: args !== undefined && ts.isArrayLiteralExpression(args) ? args.elements : [] };
}

/** The named function around the publish: callbacks inside it (retries, promise executors) see its parameters. */
function outermostFunction(source: ts.SourceFile, site: Span, context: CodemodContext): FunctionNode | null {
  const ref = context.analysis.functionAt(site);
  const inner = ref === null ? null : findFunction(source, ref.span);
  let fn = inner;
  for (
    let node: ts.Node | undefined = inner?.parent;
    node !== undefined && fn !== null && !ts.isMethodDeclaration(fn) && !ts.isFunctionDeclaration(fn);
    node = node.parent
  ) {
    if (ts.isMethodDeclaration(node) || ts.isFunctionDeclaration(node) || ts.isArrowFunction(node)) fn = node;
  }
  return fn;
}

/** Refuses a publisher with a decorator or an override, since calling it may run other code. */
export function guardPlainPublisher({ file, fn }: Publisher, { workspace }: CodemodContext): void {
  const named = `'${functionLabel(fn)}' (${file}:${lineOf(fn)})`;
  const [decorator] = decoratorNames(fn);
  if (decorator !== undefined)
    refuse(
      'helper-decorated',
      `${named} has the decorator '@${decorator}', which may hold a message back or change it, and the relay would not. Publish through a function without one.`,
    );
  const override = ts.isMethodDeclaration(fn) ? findOverride(workspace, file, fn) : null;
  if (override !== null)
    refuse(
      'conditional-publish',
      `${named} is overridden in ${override.file}:${lineOf(override.node)}, which may publish something else or nothing, and the event would be stored in any case. Rewrite this handler by hand.`,
    );
}

/**
 * Refuses a publisher that does more with its message than pass it on, log it, and read its fields after the send.
 * Anything else may change or reject a message that has been stored already.
 */
export function guardOnlyPassedOn({ fn, next: send }: Publisher, parameter: string): void {
  const { node: written, args } = asWritten(send);
  // Inside `captureCall`, the message is passed on in the array of its `args` option.
  const next = written === send ? send : (args[0]?.parent ?? send);
  const names = new Set([parameter]);
  const isHarmless = (use: ts.Identifier): boolean => {
    const around = (test: (node: ts.Node) => boolean): ts.Node | undefined =>
      ts.findAncestor(use, (node) => (node === fn ? 'quit' : test(node)));
    if (around((node) => isAssignment(node) && !isInside(next, node)) !== undefined) return false;
    if (isInside(use, next)) return true;
    if (around((node) => ts.isCallExpression(node) && isLogging(node)) !== undefined) return true;
    if (use.pos >= send.end && (isFieldRead(use) || around(ts.isCatchClause) !== undefined)) return true;
    const declaration = around((node) => ts.isVariableDeclaration(node) || ts.isBlock(node));
    if (declaration === undefined || !ts.isVariableDeclaration(declaration)) return false;
    // Variables that are made from the message are checked like the message itself.
    const declared = bindingNames(declaration.name);
    for (const name of declared) names.add(name);
    return (
      declared.some((name) => referencedNames(next).has(name)) ||
      findIn(declaration, (node) => ts.isCallExpression(node) && !isEncoding(node)) === undefined
    );
  };
  const use = findIn(
    fn.body ?? fn,
    (node) => ts.isIdentifier(node) && names.has(node.text) && isReference(node) && !isHarmless(node),
  );
  if (use === undefined) return;
  refuse(
    'publisher-does-more',
    `'${functionLabel(fn)}' does more with the message than to pass it on (${describe(ts.findAncestor(use, ts.isStatement) ?? use)}). The event is stored before that, so the relay would send it unchecked and unchanged. Do it in the handler, before the write.`,
  );
}

/** Whether a use only reads a field: `message.id`, but not `message.items.pop()`. */
function isFieldRead(use: ts.Identifier): boolean {
  const whole = ts.findAncestor(use, (node) => !ts.isPropertyAccessExpression(node.parent)) ?? use;
  return whole !== use && !(ts.isCallExpression(whole.parent) && whole.parent.expression === whole);
}

/** Whether a call turns a message into text or bytes. */
export function isEncoding(call: ts.CallExpression): boolean {
  return /^(?:JSON\.stringify|Buffer\.from)$/.test(call.expression.getText());
}
