/**
 * Keeps a scope apart from the other users of a limiter, whether or not its callback publishes:
 *
 *     await outsideScope(limit)(() => askWarehouse(order));
 *
 * Only a callback can be bound to its caller. The one worker of a pool therefore runs in no scope.
 */
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findLimiter, listCallbacks, type Limiter } from '../../reading/calls/limiters.js';
import { oncePerView, type Code } from '../../reading/code/code.js';
import { describe, levelsOf, type Level } from '../../reading/code/steps.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { indexOf } from '../../reading/trace/step-index.js';
import { functionsOf, parameterOf } from '../../reading/values/function-values.js';
import { calleeFunctions } from '../../reading/values/origins.js';
import type { PlanState } from '../../rules/plan-state.js';

/** Wraps each shared limiter that a scope reaches. Refuses a publish that a pool's worker makes. */
export function writeLimiters(state: ScopeState): void {
  const { code, edits, verdict, steps } = state;
  for (const publish of indexOf(steps).publishes.all) {
    const pool = listLimitersAround(code, publish).find(
      (level) => level !== publish && !runsInCallback(code, publish, level),
    );
    if (pool !== undefined)
      verdict.refuse('publish-in-closure', {
        cause: `${describe(pool.node)} leaves the publish to a limiter's worker, which serves other requests too and cannot be tied to this one.`,
        advice: "Publish directly, or in a callback that each call passes, as in 'limit(() => publish(event))'.",
      });
  }
  for (const { call, target, isWrapped } of listSharedLimiters(state)) {
    // A library's function forwards to that of the service.
    edits.load('outside-scope', 'outsideScope');
    if (isWrapped) continue;
    // Neither `super` nor a private name works through a proxy.
    const isSuper = target.kind === ts.SyntaxKind.SuperKeyword;
    if (!isSuper && !/\.#[\w$]+$/.test(call.expression.getText())) edits.wrap(target, 'outsideScope');
    else edits.wrap(call.expression, 'outsideScope', '', `.bind(${isSuper ? 'this' : target.getText()})`);
  }
}

/** Unlike the trace, this also looks into stored calls, listeners and work that nothing awaits. */
export function listSharedLimiters({ code, region, steps, host }: PlanState): readonly Limiter[] {
  const reached = new Set<ts.Node>(region.statements);
  const limiters = new Set(
    steps.flatMap((step) => levelsOf(step).flatMap(({ node }) => findLimiter(code, node) ?? [])),
  );
  for (const root of reached)
    for (const call of callsIn(root)) {
      const limiter = findLimiter(code, call);
      if (limiter !== null) limiters.add(limiter);
      for (const fn of listStarted(code, call)) reached.add(fn);
    }
  return [...limiters].filter((limiter) => {
    const maker = findMaker(limiter);
    return maker === null || !(maker === host || maker === enclosingFunction(limiter.call) || reached.has(maker));
  });
}

/** Returns the functions that a call may start in its caller's context. */
const listStarted = oncePerView((code, call: ts.CallExpression): readonly ts.Node[] => {
  const fn = enclosingFunction(call);
  if (fn === null) return [];
  const frame = { parent: null, site: null, kind: 'root', fn } as const;
  const passed = call.arguments.flatMap((each) => (parameterOf(each) === null ? functionsOf(code, each, frame) : []));
  // A parameter stands for the callbacks of all callers. This caller's were found where it passed them.
  if (findLimiter(code, call) !== null || parameterOf(call.expression) !== null) return passed;
  const listeners = (code.resolved(call)?.deliveries ?? []).flatMap((delivery) => delivery.listeners);
  return [...passed, ...calleeFunctions(code, call), ...listeners.flatMap(({ span }) => code.functionAt(span) ?? [])];
});

/** Returns the function that makes a limiter anew in each of its calls. Null for any other limiter. */
function findMaker({ target }: Limiter): ts.Node | null {
  const declaration = ts.isIdentifier(target) ? findVariable(target, target.text) : null;
  if (declaration?.initializer === undefined || ts.isParameter(declaration)) return null;
  const made = unwrap(declaration.initializer);
  const isNew =
    ts.isNewExpression(made) || /^(?:pLimit|throat|async\.queue|fastq(?:\.promise)?)\(/.test(made.getText());
  return isNew ? enclosingFunction(declaration) : null;
}

/** Returns the calls of shared limiters that a step is, or runs in. */
export function listLimitersAround(code: Code, step: Level): readonly Level[] {
  const levels = levelsOf(step);
  return levels.filter(({ node }) => {
    const limiter = findLimiter(code, node);
    return limiter !== null && !levels.some(({ frame }) => frame.fn === findMaker(limiter));
  });
}

export function runsInCallback(code: Code, step: Level, limiter: Level): boolean {
  if (findLimiter(code, limiter.node)?.kind === 'callback') return true;
  const callbacks = listCallbacks(code, limiter);
  return levelsOf(step).some(({ frame }) => callbacks.includes(frame.fn));
}

/** True for a call that hands work to a pool's worker. The scope sees neither its queries nor its output. */
export function startsWorker(code: Code, call: Level): boolean {
  const kind = findLimiter(code, call.node)?.kind;
  return kind === 'worker' || (kind === 'own' && listCallbacks(code, call).length === 0);
}
