/**
 * Writes a scope as a decorator, such as `@DualPublish(…)`, on a Nest method, if it holds the method's whole body.
 *
 * That keeps the patch small, since the body is not indented. It is done only where both forms are certain to behave
 * alike.
 */
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorNames,
  decoratorsOf,
  findIn,
  hasEffect,
  isAsync,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findDirectives } from '../../../../editing/directives.js';
import type { EditSet } from '../../../../editing/edits.js';
import { moduleNames } from '../../../../editing/scope.js';
import { indentAt } from '../../../../editing/style.js';
import { outboxLanguage } from '../../../../outbox-code/common/language.js';
import type { Code } from '../../reading/code/code.js';
import { fileOf, rangeOf } from '../../reading/code/steps.js';
import { covers, type StatementRegion } from '../../reading/region/region.js';
import { importOf, NEST_CLASSES } from '../../reading/values/client-source.js';
import { findTrailingReturn } from './trailing-return.js';
import { hasHarmlessMetadata } from './type-metadata.js';

/** Whether the decorator `name` on the region's function is certain to do what a call around the region does. */
export function canDecorate(code: Code, region: StatementRegion, name: string): boolean {
  return isWholeBody(region) && canTakeDecorator(code, region.fn, name);
}

/** The decorator also evaluates the parameters inside the scope, so they must have no effects. */
export function canTakeDecorator(code: Code, fn: FunctionNode, name: string): boolean {
  const { workspace, service } = code.context;
  return (
    ts.isMethodDeclaration(fn) &&
    fn.parameters.every((each) => isInert(each.name) && isInert(each.initializer ?? each.name)) &&
    isNestMethod(code, fn) &&
    outboxLanguage(workspace, service) === 'ts' &&
    hasRoomAbove(fn) &&
    isNameFree(code, fn.getSourceFile(), name) &&
    !mayGetInbox(code, fn) &&
    hasHarmlessMetadata(code, fn)
  );
}

/** Adds the decorator below all others: it is then applied first, and wraps nothing but the body. */
export function decorate(edits: EditSet, method: ts.Node, call: string): void {
  const { file, text, style } = edits.open(fileOf(method));
  const start = signatureOf(method).getStart();
  edits.insert(file, start, `@${call}${style.eol}${indentAt(text, start)}`);
}

function isInert(node: ts.Node): boolean {
  return findIn(node, (each) => ts.isExpression(each) && hasEffect(each)) === undefined;
}

/** True if the region is all of the body, apart from leading constants without effects and a trailing `return`. */
export function isWholeBody(region: StatementRegion): boolean {
  const { fn, list, statements, exits } = region;
  const isLeadingConstant = (each: ts.Statement): boolean =>
    each.end <= statements[0].pos && each.getText().startsWith('const ') && isInert(each);
  const last = findTrailingReturn(region);
  return (
    list === fn.body &&
    exits === undefined &&
    list.statements.every((each) => covers(region, each) || each === last || isLeadingConstant(each))
  );
}

/**
 * True for an async method of a Nest class that has only Nest's decorators. Another decorator may read the function's
 * source, and a method that is not async may throw at once.
 */
function isNestMethod({ project }: Code, method: ts.MethodDeclaration): boolean {
  const file = fileOf(method);
  const ofClass = decoratorNames(method.parent);
  return (
    /\.[cm]?ts$/.test(file) &&
    isAsync(method) &&
    method.asteriskToken === undefined &&
    ts.isIdentifier(method.name) &&
    ofClass.some((name) => NEST_CLASSES.test(name)) &&
    [...ofClass, ...decoratorNames(method)].every((name) => project.moduleOf(file, name)?.startsWith('@nestjs/'))
  );
}

/** True if the signature starts a line, and has no comment for a linter or the compiler that has to stay next to it. */
function hasRoomAbove(method: ts.MethodDeclaration): boolean {
  const signature = signatureOf(method);
  const { text } = method.getSourceFile();
  return (
    /\n[ \t]*$/.test(text.slice(signature.pos, signature.getStart())) && findDirectives(text, signature).length === 0
  );
}

/** Returns the first token after the decorators. */
function signatureOf(method: ts.Node): ts.Node {
  if (!ts.isMethodDeclaration(method)) return method;
  return method.modifiers?.[decoratorsOf(method).length] ?? method;
}

function isNameFree(code: Code, source: ts.SourceFile, name: string): boolean {
  if (!moduleNames(source).has(name)) return true;
  const found = importOf(code, source, name);
  return found !== null && 'file' in found && code.isGenerated(found.file);
}

/**
 * True for a subscriber. Its inbox would go into the body, and has to be around the scope, so no decorator can be used.
 */
function mayGetInbox({ context }: Code, method: ts.Node): boolean {
  return context.analysis.result.subscribers.some(({ span, forwardsTo }) =>
    [span, forwardsTo?.span ?? span].some((each) => isWithin(each, rangeOf(method))),
  );
}
