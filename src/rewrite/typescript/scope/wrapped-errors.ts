/**
 * Tells whether code may act on the class of an error that a `catch` throws in place of a write's own:
 *
 *   await firings.insert(firing).catch((cause) => { throw new StudioError('Not booked', { cause }); });
 *
 * The error of a later commit does not get that class. If the error only ends the request or the job, it ends either way.
 */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, findIn, type FunctionNode } from '../../../editing/ast.js';
import { referencedNames } from '../../../editing/scope.js';
import { externalRole } from '../reading/calls/external-calls.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { isInSources } from '../reading/code/sources.js';
import { rangeOf } from '../reading/code/steps.js';
import { alwaysFails, hasExit } from '../reading/code/uses.js';
import { rootFrame } from '../reading/region/sync-region.js';
import { endsOf } from '../reading/values/origins.js';
import { catchesAt, findErrorName, statementsOf, type Catch } from '../rules/catches.js';

/** Errors that only fail the request, as the commit's own does. The framework answers either way. */
const PLAIN_FAILURE =
  /^(?:Error|InternalServer\w+|(?:Http|BadRequest|Conflict|NotFound|UnprocessableEntity)Exception)$/;
const RETRIES = /retr[yi]|backoff|breaker|policy/i;
const MAX_BASE_CLASSES = 6;
const MAX_CALLERS = 200;

/** True if nothing acts on the class of `error`. `place` is the first statement of the scope. */
export function isPlainFailure(code: Code, error: ts.Expression, place: ts.Node): boolean {
  if (!ts.isNewExpression(error)) return false;
  const name = error.expression.getText();
  if (PLAIN_FAILURE.test(name)) return name === 'Error' || !isInSources(code, `instanceof ${name}`);
  const classes = listOwnClasses(code, error.expression);
  if (classes === null) return false;
  const receivers = findReceivers(code, place);
  return receivers === 'callers' || (receivers === 'subscriber' && classes.every((each) => isBare(code, each)));
}

/** Returns a class of the project with its base classes, if those end in a plain failure. */
function listOwnClasses(code: Code, name: ts.Expression, depth = 0): readonly ts.ClassLikeDeclaration[] | null {
  const [type, other] = endsOf(code, name);
  if (type === undefined || other !== undefined || depth > MAX_BASE_CLASSES) return null;
  if (!ts.isClassLike(type)) return PLAIN_FAILURE.test(name.getText()) ? [] : null;
  const base = type.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)?.types[0];
  const bases = base === undefined ? null : listOwnClasses(code, base.expression, depth + 1);
  return bases && [type, ...bases];
}

/** True for a class by which no consumer can decide on a retry: it has no fields, and no source or library tests its name. */
function isBare(code: Code, type: ts.ClassLikeDeclaration): boolean {
  const name = type.name?.text.replaceAll('$', '\\$');
  if (name === undefined || /unrecoverable|retr[yi]/i.test(name)) return false;
  const hasFields = type.members.some(
    (member) =>
      !ts.isConstructorDeclaration(member) ||
      member.parameters.some((each) => ts.isParameterPropertyDeclaration(each, member)) ||
      /\bthis\.(?!name\b|cause\b)\w+ =|\.assign\(/.test(member.getText()),
  );
  const isTested = new RegExp(String.raw`(?:instanceof|Catch\(|[=!]==?|case)\s*['"]?(?:\w+\.)?${name}\b`);
  return !hasFields && !isInSources(code, isTested);
}

/**
 * Follows an error from a place up through all callers. `acting`: some code decides by the error how to go
 * on. `subscriber`: it can reach a consumer, whose library or wrapper decides on a retry.
 */
const findReceivers = oncePerView((code, start: ts.Node): 'acting' | 'subscriber' | 'callers' => {
  const { subscribers } = code.context.analysis.result;
  const places = new Set([start]);
  let reachesSubscriber = false;
  // The loop also visits the places that it adds.
  for (const node of places) {
    const fn = enclosingFunction(node);
    if (fn === null) continue;
    const catches = catchesAt({ frame: rootFrame(fn, []), node });
    if (places.size > MAX_CALLERS || isRetried(fn) || catches.some((each) => actsOnError(code, each))) return 'acting';
    reachesSubscriber ||= subscribers.some(({ span }) => isWithin(rangeOf(fn), span) || isWithin(span, rangeOf(fn)));
    for (const call of code.callersOf(fn)) places.add(call);
    if (ts.isCallExpression(fn.parent)) places.add(fn.parent);
  }
  return reachesSubscriber ? 'subscriber' : 'callers';
});

function isRetried(fn: FunctionNode): boolean {
  const wrappers = [...decoratorsOf(fn), ...(ts.isCallExpression(fn.parent) ? [fn.parent] : [])];
  return wrappers.some(({ expression }) => RETRIES.test(expression.getText().replace(/\([^]*/, '')));
}

/** A callback that is passed by name counts by what the analysis has seen of it. */
function actsOnError(code: Code, handler: Catch): boolean {
  const { node, body } = handler;
  const name = findErrorName(handler);
  const writesOrPublishes = (each: ts.Node): boolean => {
    const effects = code.resolved(each)?.effects;
    return effects?.write === true || effects?.publish === true;
  };
  if (name === undefined) return ts.isIdentifier(body) && writesOrPublishes(node);
  const mentionsError = (each: ts.Node): boolean => referencedNames(each).has(name) || each.getText() === name;
  const isGivenError = (each: ts.Node): boolean => ts.isCallExpression(each) && each.arguments.some(mentionsError);
  if (findIn(body, (each) => isGivenError(each) && writesOrPublishes(each)) !== undefined) return true;
  if (findIn(body, tellsErrorsApart) === undefined) return false;
  const fn = enclosingFunction(node);
  const loop = ts.findAncestor(node, (each) => (each === fn ? 'quit' : ts.isIterationStatement(each, false)));
  const isWork = (each: ts.Node): boolean =>
    ts.isAwaitExpression(each) ||
    writesOrPublishes(each) ||
    (ts.isCallExpression(each) && externalRole(code, each) !== null);
  // Code that goes on for some errors may take the commit's for a harmless one.
  const fails =
    statementsOf(handler).some((each) => ts.isStatement(each) && alwaysFails(each)) &&
    !hasExit(statementsOf(handler)[0]?.parent ?? body);
  return !fails || loop !== undefined || findIn(body, isWork) !== undefined;
}

/** True for a branch, a test of a class and an assignment, unless they only test for `Error` itself. */
function tellsErrorsApart(node: ts.Node): boolean {
  const test = ts.isConditionalExpression(node) ? node.condition : node;
  if (/^\w+ instanceof Error$/.test(test.getText())) return false;
  if (ts.isBinaryExpression(node)) return /^(?:instanceof|=|[=!]==?)$/.test(node.operatorToken.getText());
  return ts.isIfStatement(node) || ts.isSwitchStatement(node) || ts.isConditionalExpression(node);
}
