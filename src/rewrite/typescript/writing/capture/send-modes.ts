/**
 * Gives all publishes of a route one send mode, and wraps those that differ: `sendAs('caught', () => notify(order))`.
 *
 * The mode is how the original code treats a send: it awaits it (`awaited`), catches its error (`caught`), or does not
 * wait (`unawaited`). The runtime needs it to treat the error of a delayed send in the same way, and looks it up by
 * route. Two routes are rivals if one message could take either, although their clients differ; `sendAs` then names the
 * route too.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, enclosingFunction } from '../../../../editing/ast.js';
import { assignedNames } from '../../../../editing/scope.js';
import { quoted } from '../../../../editing/style.js';
import { isJavaScript } from '../../../engine/languages.js';
import { sendModeQuestion } from '../../../engine/questions/sends.js';
import { describe, fileOf, isUnder, levelsOf, type Level, type PublishStep } from '../../reading/code/steps.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { handlerQuestionId, type SendMode } from '../../rules/plan-state.js';
import { areRivals, planRoutes, type RoutedPublishes } from './routes.js';

/**
 * Adds the `sendAs` wraps, and returns the modes that are left for the scope's option `send`. `isMoved` is true for a
 * publish that goes into `captureCall`, and so has no call of its own to wrap.
 */
export function separateModes(
  state: ScopeState,
  originalModes: ReadonlyMap<PublishStep, SendMode>,
  isMoved: (step: PublishStep) => boolean,
): ReadonlyMap<PublishStep, SendMode> {
  const routes = planRoutes(state, [...originalModes.keys()]);
  const canWrap = (step: PublishStep): boolean => {
    const handlerCall = findHandlerCall(step);
    const isUniform = [...originalModes].every(
      ([other, mode]) => mode === originalModes.get(step) || !isUnder(other, handlerCall),
    );
    return isUniform && !(handlerCall === step && isMoved(step)) && fitsInCallback(handlerCall);
  };
  const rivalsOf = oncePerObject(({ route }: RoutedPublishes) =>
    routes.filter((other) => areRivals(route, other.route)),
  );
  // First, name the route of each publish that has a rival.
  for (const step of originalModes.keys()) {
    const rivals = routes.filter(({ steps }) => steps.includes(step)).flatMap(rivalsOf);
    const rival = routes.find((each) => rivals.includes(each))?.steps[0];
    if (rival === undefined) continue;
    const handlerCall = findHandlerCall(step);
    const routesOfCall = routes.filter(({ steps }) => steps.some((each) => isUnder(each, handlerCall)));
    if (canWrap(step) && !rivals.some((each) => routesOfCall.includes(each)))
      wrapInSendAs(state, step, originalModes.get(step), routesOfCall);
    else {
      state.verdict.refuse(
        'route-conflict',
        `${describe(step.call)} and ${describe(rival.call)} cannot be told apart at run time, yet differ in their client. Give each a plain call of its own in the handler.`,
      );
      break;
    }
  }
  // Then choose one mode for each route, and wrap the publishes that have another.
  const modes = new Map(originalModes);
  for (const steps of joinOverlapping(routes.map((route) => route.steps))) {
    // A publish that cannot be wrapped has to take the route's mode, so such publishes decide it.
    const unwrappable = steps.filter((step) => !canWrap(step));
    const deciding = unwrappable.length > 0 ? unwrappable : steps;
    const all = deciding.flatMap((step) => originalModes.get(step) ?? []);
    const [first] = unwrappable;
    const isConflict = first !== undefined && unwrappable.some((step) => originalModes.get(step) !== all[0]);
    const routeMode = isConflict ? askForMode(state, first) : chooseMode(all);
    for (const step of steps) {
      if (originalModes.get(step) !== routeMode && canWrap(step))
        wrapInSendAs(state, step, originalModes.get(step), []);
      modes.set(step, routeMode);
    }
  }
  return modes;
}

function chooseMode(modes: readonly SendMode[]): SendMode {
  if (modes.includes('awaited')) return 'awaited';
  return modes[0] ?? 'awaited';
}

/** Merges the lists that share an element: a publish with several routes has one mode for all of them. */
function joinOverlapping<T>(lists: readonly (readonly T[])[]): readonly (readonly T[])[] {
  return lists.reduce<readonly (readonly T[])[]>((joined, list) => {
    const touched = joined.filter((other) => other.some((each) => list.includes(each)));
    return [...joined.filter((other) => !touched.includes(other)), [...new Set([...touched.flat(), ...list])]];
  }, []);
}

/** Returns the handler's own call that leads to a publish. */
function findHandlerCall(step: PublishStep): Level {
  return levelsOf(step).at(-1) ?? step;
}

/** Wraps the handler's call that leads to a publish in `sendAs`. */
function wrapInSendAs(
  { edits }: ScopeState,
  step: PublishStep,
  mode: SendMode | undefined,
  routes: readonly RoutedPublishes[],
): void {
  const { node } = findHandlerCall(step);
  const names = routes.map(({ route }) => route.name).join(', ');
  const { style } = edits.set.open(fileOf(node));
  const routeList = names === '' ? '' : `, [${names}]`;
  edits.wrap(node, 'sendAs', `${quoted(style, mode ?? 'awaited')}, () => `, routeList);
}

function askForMode(state: ScopeState, { call }: PublishStep): SendMode {
  const answer = state.verdict.decide({
    id: handlerQuestionId(state, 'send-mode'),
    ...sendModeQuestion(describe(call)),
  });
  if (answer === 'log') return 'caught';
  return answer === 'throw' ? 'awaited' : 'unawaited';
}

/**
 * Whether a call can move into a callback that is not async. There, TypeScript forgets what a condition has shown about a
 * property or a variable that can change.
 */
export function fitsInCallback({ node, frame }: Level): boolean {
  const pauses = (each: ts.Node): boolean =>
    ts.isAwaitExpression(each) && enclosingFunction(each) === enclosingFunction(node);
  if (!ts.isCallExpression(node) || findIn(node, pauses) !== undefined) return false;
  if (isJavaScript(fileOf(node))) return true;
  const assigned = assignedNames(frame.fn);
  const isForgotten = (each: ts.Node): boolean =>
    (ts.isPropertyAccessExpression(each) || (ts.isIdentifier(each) && assigned.has(each.text))) &&
    node.getText().includes(each.getText().replaceAll('?.', '.'));
  const narrows = (each: ts.Node): boolean =>
    ts.isIfStatement(each) &&
    each.pos < node.pos &&
    (isForgotten(each.expression) || findIn(each.expression, isForgotten) !== undefined);
  return findIn(frame.fn, narrows) === undefined;
}
