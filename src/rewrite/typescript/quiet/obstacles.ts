/**
 * Finds an obstacle: a reason why a quiet scope cannot hold the writes of a region, that is, keep them uncommitted until
 * the message is stored. Examples are a write that nothing awaits, and a hook that makes an outside call.
 *
 * An obstacle is no refusal: the scope then begins later, and those writes commit by themselves, as before.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, isInside } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import { findChain, isInvocation } from '../shared/code/chains.js';
import { oncePerView } from '../shared/code/code.js';
import { describe, isUnder, nodeIn, type TraceStep } from '../shared/code/steps.js';
import { checkCollections } from '../shared/rules/mongodb-rules.js';
import { checkSharedConnection } from '../shared/rules/own-transactions.js';
import type { PlanState } from '../shared/rules/plan-state.js';
import { withPoolLibrary } from '../shared/rules/service-rules.js';
import { listSharedPromises, type SharedPromise } from '../shared/rules/shared-promises.js';
import { framesOf, indexOf } from '../shared/trace/step-index.js';
import { calleeFunctions } from '../shared/values/origins.js';
import type { Draft } from './draft.js';
import { describeObservableHook } from './hook-effects.js';
import { mayPrecede } from './order.js';

/** Returns the first obstacle as a sentence, or null. `traced` has what the tracer could not follow, and `moved` what cannot move into a callback. */
export function findObstacle(
  { state, traced, commits: { stuck, writes }, untraced }: Pick<Draft, 'state' | 'traced' | 'commits' | 'untraced'>,
  moved: Verdict,
): string | null {
  const { externals, publishes, writes: allWrites } = indexOf(state.steps);
  const verdict = new Verdict({});
  checkSharedConnection({ ...state, verdict });
  if (state.code.context.service.database === 'mongodb') checkCollections({ ...state, verdict });
  // A question about the move is no obstacle: the owner is asked once the scope is chosen.
  const unmovable = moved.reasons.length > 0 ? moved.firstCause() : undefined;
  const cause = unmovable ?? traced.firstCause() ?? verdict.firstCause();
  if (cause !== undefined) return cause;
  // The code's own transaction is as open as it was.
  if (state.region.isInTransaction === true) return null;
  const shared = listSharedPromises(state.steps).find((each) => settlesBeforeCommit(each, publishes.all));
  if (shared !== undefined) return `${describe(shared.keeper)} lets other requests wait for it.`;
  const leadsToSend = (step: TraceStep): boolean =>
    publishes.all.some((publish) => mayPrecede(state.steps, step, publish));
  const background = externals.all.find((step) => step.role === 'background' && leadsToSend(step));
  if (background !== undefined) return `Nothing waits for ${describe(background.node)}.`;
  const unawaited = writes.some(leadsToSend) ? undefined : allWrites.all.find(leadsToSend);
  if (unawaited !== undefined) return `Nothing waits for ${describe(unawaited.node)}.`;
  const race = findRace(state, untraced);
  if (race !== undefined) return `A query that ${describe(race)} stops waiting for would still hold up the message.`;
  const hook = describeObservableHook(withPoolLibrary(state), writes);
  if (hook !== null) return `The write may run ${hook}.`;
  // An outside call that needs a commit before it, where none fits.
  const [barrier] = stuck;
  if (barrier === undefined) return null;
  return `No commit fits between the write and ${describe(barrier.node)}, which others can observe.`;
}

/** A quiet scope commits at a publish, so a promise that also covers one settles after the commit. */
function settlesBeforeCommit({ call, keeper }: SharedPromise, publishes: readonly TraceStep[]): boolean {
  if (publishes.some((publish) => isUnder(publish, call))) return false;
  return publishes.some((publish) => keeper.pos < (nodeIn(publish, call.frame)?.end ?? Infinity));
}

function findRace({ code, steps }: PlanState, untraced: readonly ts.Node[]): ts.Node | undefined {
  const roots = [...framesOf(steps)].flatMap(({ fn, statements = [fn] }) => statements);
  return roots
    .flatMap((root) => listRacesIn(code, root))
    .find((race) => !untraced.some((each) => isInside(race, each)));
}

/** Returns each `Promise.race` with a query among its arguments, and each call of a helper such as `withTimeout`. */
const listRacesIn = oncePerView((code, root: ts.Node): readonly ts.Node[] => {
  const hasRace = (text: string): boolean => /\bPromise\.(?:race|any)\b/.test(text);
  const isRacingCall = (call: ts.CallExpression): boolean => {
    const callee = call.expression.getText();
    const functions = calleeFunctions(code, call).map((fn) => fn.getText());
    if (hasRace(callee) || functions.some(hasRace)) return true;
    const mayHaveTimer =
      functions.length === 0 || functions.some((text) => /timeout\(|timer\(/i.test(text.slice(text.indexOf('('))));
    return mayHaveTimer && /(?<!set|\.)timeout$|deadline$/i.test(callee);
  };
  const isQueryValue = (node: ts.Node): boolean => {
    const value = ts.isIdentifier(node) ? findVariable(node, node.text)?.initializer : node;
    if (value === undefined) return false;
    const effects = ts.isCallExpression(value) ? code.resolved(value)?.effects : undefined;
    const isBuilder = isInvocation(value) && findChain(code, value) !== null;
    return isBuilder || effects?.read === true || effects?.write === true;
  };
  const racesQuery = (node: ts.CallExpression): boolean =>
    node.arguments
      .flatMap((each) => (ts.isArrayLiteralExpression(each) ? [...each.elements] : each))
      .some(isQueryValue) && isRacingCall(node);
  return callsIn(root).filter(racesQuery);
});
