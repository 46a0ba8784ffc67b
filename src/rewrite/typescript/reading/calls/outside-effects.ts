/**
 * Tells what kind of effect an outside call has, by looking up its package and method in adapters/outside-effects.ts:
 *
 *     await stripe.charges.create(charge);   // 'payment'
 *     await axios.get(url);                  // 'http-get'
 *
 * external-calls.ts decides whether a call leaves the process at all. The kind of effect decides how a rewrite may
 * treat it, for example whether it may move behind the commit.
 */
import { outsideClients, isOutsideClient, type OutsideEffect } from '../../../../adapters/outside-effects.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction, isAsync, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import type { ExternalStep } from '../code/steps.js';
import { useOf } from '../code/uses.js';
import { calleeFunctions, endsOf, keyOf, packageExportOf } from '../values/origins.js';

/** `event` is an in-process event, delivered to local listeners. */
export type Effect = OutsideEffect | 'event' | 'unknown';

/** In order of priority: a helper with several effects is classified by the first that it has. */
const BY_PRIORITY: readonly Effect[] = [
  'payment',
  'storage',
  'index',
  'unknown',
  'http',
  'event',
  'cache-write',
  'notice',
  'cache-clear',
  'http-get',
  'cache-read',
  'read',
];
const MAX_DEPTH = 4;

/**
 * Returns the effect of a step's call or, for a project helper, of each external call that the helper makes (`parts`).
 */
export function effectsOf(code: Code, { node, parts = [node] }: ExternalStep): readonly Effect[] {
  return parts.map((part) => effectOfCall(code, part));
}

/** Returns the effect with the highest priority among those of the steps. */
export function mainEffectOf(code: Code, ...steps: readonly ExternalStep[]): Effect {
  const effects = steps.flatMap((step) => effectsOf(code, step));
  return BY_PRIORITY.find((each) => effects.includes(each)) ?? 'unknown';
}

export function isReadEffect(effect: Effect): boolean {
  return effect === 'read' || effect === 'cache-read' || effect === 'http-get';
}

/**
 * True if a call is known to start work elsewhere. Any other call that nothing awaits may just change its arguments.
 */
export function startsWork(code: Code, step: ExternalStep): boolean {
  const { node, role, parts = [] } = step;
  const functions = calleeFunctions(code, node).filter(isFunctionNode);
  const isPromise = (call: ts.Node): boolean =>
    useOf(call).isStarted || useOf(call).kind === 'awaited' || ts.isVoidExpression(call.parent);
  if (functions.length > 0 && functions.every(isAsync)) return true;
  if ([node, ...parts].some((call) => ts.isCallExpression(call) && methodOf(call).endsWith('Sync'))) return false;
  return role === 'timer' || [node, ...parts].some(isPromise) || !effectsOf(code, step).includes('unknown');
}

/** Returns the effect of one call. 'unknown' if the table has no entry for it, and it emits no in-process event. */
export const effectOfCall = oncePerView((code: Code, node: ts.Node): Effect => {
  if (!ts.isCallExpression(node)) return 'unknown';
  const module = findClientPackage(code, node);
  const names = findOperationNames(code, node, module);
  const client = outsideClients.find(({ packages }) => packages.test(module));
  const [, effect] = client?.methods.find(([pattern]) => names.some((name) => pattern.test(name))) ?? [];
  if (effect !== undefined) return effect;
  const isEvent = code.resolved(node)?.deliveries !== undefined || methodOf(node) === 'emit';
  return isEvent ? 'event' : 'unknown';
});

/** Returns the package by which a call is classified, or '' if there is none. */
function findClientPackage(code: Code, call: ts.CallExpression): string {
  const calleePackage = findPackage(code, call) ?? '';
  if (!calleePackage.startsWith('@smithy/')) return calleePackage;
  // `send` of every AWS client is declared in `@smithy`, so the command's package tells the service:
  // `send(new PutObjectCommand(…))`.
  return findPackage(code, call.arguments[0] ?? call) ?? calleePackage;
}

/**
 * Returns the package of a call, or of the client that its chain starts from. Undefined for the project's own code, and
 * if the package is unknown or ambiguous.
 */
export function findPackage(code: Code, node: ts.Node, depth = 0): string | undefined {
  if (depth > MAX_DEPTH || !ts.isExpression(node)) return undefined;
  const callee = code.resolved(node)?.callee;
  if (callee?.kind === 'external') return callee.module;
  if (callee?.kind === 'project') return undefined;
  if (node.getText() === 'fetch') return 'fetch';
  const [specifier] = ts.isCallExpression(node) && node.expression.getText() === 'import' ? node.arguments : [];
  if (specifier !== undefined && ts.isStringLiteralLike(specifier)) return specifier.text;
  const imported = packageExportOf(code, node)?.module;
  if (imported !== undefined) return imported;
  const ends = endsOf(code, node).filter((end) => end !== node);
  const found = new Set(ends.map((end) => findPackage(code, end, depth + 1)));
  if (found.size > 0) return found.size === 1 ? [...found][0] : undefined;
  const binding = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  const whole = binding !== null && ts.isBindingElement(binding) ? binding.parent.parent.initializer : undefined;
  if (whole?.getText().startsWith('await import(') === true) return findPackage(code, whole, depth + 1);
  const isChain = ts.isCallOrNewExpression(node) || ts.isPropertyAccessExpression(node) || isComputedMethod(node);
  if (!isChain) return undefined;
  return findPackage(code, unwrap(node.expression), depth);
}

/** True for a call that runs another program. That is an outside call even if its result is used at once. */
export function startsProcess(code: Code, call: ts.Node): boolean {
  const callee = code.resolved(call)?.callee;
  if (callee?.kind !== 'external' || !/^(?:node:)?child_process$/.test(callee.module)) return false;
  return ts.isCallExpression(call) && /\b(?:spawn|fork|exec(?:File)?)(?:Sync)?$/.test(call.expression.getText());
}

/** True for a call on the client of a known outside system, such as HTTP or Redis. */
export function isOnKnownClient(code: Code, call: ts.CallExpression): boolean {
  return isOutsideClient(findPackage(code, call) ?? '');
}

/** True if the functions that a call reaches use such a client. It needs no trace. */
export const reachesKnownClient = oncePerView((code, call: ts.Node): boolean => {
  const reached = new Set(calleeFunctions(code, call));
  // The loop also visits the functions that it adds.
  for (const fn of reached)
    for (const inner of callsIn(fn)) {
      if (isOnKnownClient(code, inner)) return true;
      for (const callee of calleeFunctions(code, inner)) reached.add(callee);
    }
  return false;
});

/** True for `sink[level]` in `sink[level](entry)`. */
function isComputedMethod(node: ts.Node): node is ts.ElementAccessExpression {
  return ts.isElementAccessExpression(node) && ts.isCallExpression(node.parent) && node.parent.expression === node;
}

/** Returns the names that say what a call does: its method, an AWS command, or the verb of a request. */
function findOperationNames(code: Code, call: ts.CallExpression, module: string): readonly string[] {
  const method = methodOf(call);
  const [first, options] = call.arguments.map((each) => endsOf(code, each));
  if (module.startsWith('@aws-sdk/') && method === 'send')
    return first?.length === 1 ? first.filter(ts.isNewExpression).map(({ expression }) => expression.getText()) : [];
  if (method === 'fetch') {
    // `fetch(url)` is a GET, but `fetch(new Request(…))` may have any method.
    const isGet = options?.every(isGetOptions) ?? !call.getText().includes('Request');
    return isGet ? ['get'] : [method];
  }
  const isGetByOptions = options === undefined && first !== undefined && first.length > 0 && first.every(isGetOptions);
  if (/^(?:axios|request)$/.test(method) && /axios$/.test(module) && isGetByOptions) return ['get'];
  const inner = ts.isPropertyAccessExpression(call.expression) ? unwrap(call.expression.expression) : call.expression;
  // In `got.get(url).json()`, the inner call is the request.
  if (/^(?:json|text|pipe)$/.test(method) && ts.isCallExpression(inner)) return findOperationNames(code, inner, module);
  if (/\bmessages\s*\.create$/.test(call.expression.getText())) return ['messages.create'];
  return [method];
}

/** True for a literal of request options that has no `method`, or `method: 'GET'`, and that nothing may override. */
function isGetOptions(options: ts.Node): boolean {
  return (
    ts.isObjectLiteralExpression(options) &&
    !/\.method = /.test((enclosingFunction(options) ?? options.getSourceFile()).getText()) &&
    options.properties.every(
      (each) => !ts.isSpreadAssignment(each) && (keyOf(each) !== 'method' || /:\s*['"]get['"]$/i.test(each.getText())),
    )
  );
}

/**
 * True for a call of unknown code on a local variable, such as the walk of a parsed document, that nothing shows to be
 * asynchronous.
 */
export function isCallOnLocalValue(code: Code, step: ExternalStep): boolean {
  const isLocal = (call: ts.Node): boolean => {
    const variable = findVariable(call, /^[\w$]*/.exec(call.getText())?.[0] ?? '');
    return variable !== null && enclosingFunction(variable) !== null && findPackage(code, call) === undefined;
  };
  return (
    step.role === 'other' &&
    (step.parts ?? [step.node]).every(isLocal) &&
    !startsWork(code, step) &&
    mayGuess(code.context, 'computing-call')
  );
}
