/** Reads a statement that hands a message, or a list of them, to Messenger: itself, or through wrappers that add nothing. */
import type { Finding } from '../../../core/finding.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { refuse } from '../../engine/refusal.js';
import { findNeedForError } from '../rules/failed-sends.js';
import { isBlock } from '../reading/source/flow.js';
import {
  ancestorsOf,
  argumentsOf,
  argumentValues,
  describe,
  findAll,
  findOwn,
  isCall,
  isLoop,
  nameOf,
  ofType,
  parametersOf,
  type Located,
} from '../reading/source/nodes.js';
import { createdClass } from '../reading/source/project.js';
import { calleesOf } from '../reading/trace/callees.js';
import type { PhpCode } from '../reading/trace/code.js';
import { isAlsoSynchronous } from '../reading/trace/routing.js';
import { catchAround, levelsOf, rootOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import { assignedValues, ENVELOPE, withoutEnvelope } from '../reading/trace/types.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { guardBus } from './surroundings.js';

export const POSTPONING_STAMP = 'Symfony\\Component\\Messenger\\Stamp\\DispatchAfterCurrentBusStamp';
const OWN_STAMPS = 'Symfony\\Component\\Messenger\\Message\\DefaultStampsProviderInterface';

export interface Dispatch {
  readonly statement: PhpNode;
  readonly call: PhpNode;
  readonly publish: TraceStep;
  readonly findings: readonly Finding[];
  /** The expression for the message, or for the list of them. */
  readonly message: PhpNode;
  readonly isList: boolean;
  readonly stamps: PhpNode | undefined;
  /** Whether a wrapper adds `DispatchAfterCurrentBusStamp`. */
  readonly isPostponedByWrapper: boolean;
  /** The bus's name, unless it is the default one. */
  readonly bus: string | null;
}

/** Reads the call of a handler that leads to the publishes of some findings, or refuses it. */
export function readDispatch(plan: ScopePlan, call: PhpNode, findings: readonly Finding[]): Dispatch {
  const { code, region } = plan;
  const at = describe({ file: region.file, node: call });
  const below = plan.steps.filter((step) => rootOf(step).node === call);
  const publish = below.find(({ kind }) => kind === 'publish');
  if (publish === undefined || findings.some((each) => each.publish.bus !== 'messenger'))
    refuse('bridge', `${at} does not hand its message to Messenger's bus.`);
  const statement = call.parent;
  if (statement?.type !== 'expression_statement' || statement.parent === null || !isBlock(statement.parent))
    refuse('publish-result-used', `${at} is not a statement of its own.`);
  const other = below.find((step) => step.node !== publish.node && catchAround(step)?.frame.caller == null);
  const isHandledHere =
    code.resolved(publish)?.deliveries?.some(({ listeners }) => listeners.length > 0) === true ||
    findings.flatMap((each) => each.publish.messageClasses ?? []).some((name) => isAlsoSynchronous(code, name));
  if (isHandledHere) refuse('publisher-does-more', `A message of ${at} is also handled during the dispatch.`);
  const levels = levelsOf(publish);
  const [argument, stamps] = argumentsOf(call);
  const [value, stampList] = argumentValues(call);
  const isPlain = argumentsOf(call).every((each) => fieldOf(each, 'name') === undefined);
  if (argument === undefined || value === undefined || !isPlain || !passesOn(code, levels))
    refuse('bridge', `${at} does not pass the handler's own message on to the bus as it is.`);
  if (other !== undefined || below.some((step) => step.kind !== 'publish' && step.node === publish.node))
    refuse('publisher-does-more', `${describe(other ?? publish)} does more than send the message of ${at}.`);
  if (levels.some(({ file, frame }) => sourceOf(file, frame.fn).includes('DeduplicateStamp')))
    refuse('publisher-does-more', `${at} drops duplicates by a 'DeduplicateStamp', whose lock outlives a rollback.`);
  const varying = stamps && findVarying({ file: region.file, node: stamps });
  if (varying !== undefined) refuse('publish-options', `${describe(varying)} would run for the 'store' too.`);
  const lineages = findings.flatMap((each) => each.publish.messageClasses ?? []).flatMap(code.project.lineage);
  if (lineages.includes(OWN_STAMPS))
    refuse('publisher-does-more', `A message of ${at} gives itself stamps, whose effect may outlive a rollback.`);
  const need = findNeedForError(code, levels);
  if (need !== undefined) refuse('transaction-shape', `The code needs the error of a failed send: ${need}.`);
  const [, wrapper] = levels;
  const takesMany = wrapper !== undefined && parametersOf(wrapper.frame.fn)[0]?.type === 'variadic_parameter';
  const isSpread = value.type === 'variadic_unpacking';
  return {
    statement,
    call,
    publish,
    findings,
    message: isSpread ? (value.children[0] ?? value) : value,
    isList:
      isSpread || (!takesMany && levels.slice(1).some(({ node, frame }) => ancestorsOf(node, frame.fn).some(isLoop))),
    stamps: stamps && stampList,
    isPostponedByWrapper: levels.slice(1).some((level) => listCreated(level).includes(POSTPONING_STAMP)),
    bus: findBus(code, findings, at),
  };
}

/** Finds a part of an expression that may change something, or give another value when it runs again. */
export function findVarying({ file, node: root }: Located): Located | undefined {
  const [node] = findAll([root], (each) => mayVary({ file, node: each }));
  return node && { file, node };
}

function mayVary({ file, node }: Located): boolean {
  if (/assignment_expression$|^update_expression$/.test(node.type)) return true;
  if (node.type === 'object_creation_expression') return createdClass({ file, node })?.endsWith('Stamp') !== true;
  return isCall(node) && (argumentsOf(node).length > 0 || !/^(?:get|is)[A-Z]/.test(nameOf(file, node)));
}

function findBus(code: PhpCode, findings: readonly Finding[], at: string): string | null {
  const { buses, defaultBus } = code.settings.messenger;
  const [bus, second] = new Set(
    findings.map(({ publish }) => publish.route.client ?? (buses.size > 1 ? null : defaultBus)),
  );
  if (bus == null || second !== undefined) refuse('bridge', `The bus of ${at} is not known.`);
  guardBus(code, bus);
  return bus === defaultBus ? null : bus;
}

/** Whether each wrapper below a call always passes its first parameter on, or each of its items, with no stamp that the row needs. */
export function passesOn(code: PhpCode, levels: readonly Level[]): boolean {
  const [first, ...wrappers] = levels;
  if (first === undefined || wrappers.length === 0) return true;
  return (
    argumentsOf(first.node).length === 1 &&
    levels.slice(0, -1).every((level) => calleesOf(code, level).length === 1) &&
    wrappers.every((level) => isUnconditional(level) && passesParameter(level))
  );
}

const PLAIN_PARENTS = /^(?:(?:expression|return|compound|foreach|try)_statement|method_declaration)$/;

function isUnconditional({ node, frame }: Level): boolean {
  const leavesEarly = ofType('return_statement', 'continue_statement', 'break_statement');
  return (
    ancestorsOf(node, frame.fn).every(({ type }) => PLAIN_PARENTS.test(type)) &&
    findOwn(frame.statements, leavesEarly).every(({ end }) => end > node.start)
  );
}

function passesParameter(level: Level): boolean {
  const { file, node, frame } = level;
  const [parameter, ...others] = parametersOf(frame.fn);
  const [value] = argumentValues(node);
  if (parameter === undefined || value === undefined) return false;
  const message = withoutEnvelope({
    file,
    node: value.type === 'variadic_unpacking' ? (value.children[0] ?? value) : value,
  });
  const [loop, outer] = ancestorsOf(node, frame.fn).filter(isLoop);
  const [list, item] = loop?.children.map((each) => sourceOf(file, each)) ?? [];
  const name = sourceOf(file, message);
  const isGiven =
    loop === undefined ? name === nameOf(file, parameter) : list === nameOf(file, parameter) && item === name;
  // The caller passes one argument, so a parameter for stamps keeps its default.
  const empty = others.filter((each) => /=\s*\[\]$/.test(sourceOf(file, each))).map((each) => nameOf(file, each));
  const variables = findAll(argumentsOf(node), ofType('variable_name'));
  const isChanged = (each: PhpNode): boolean =>
    each.start < node.start && each.type === 'expression_statement' && sourceOf(file, each).startsWith(`${name}->`);
  return (
    isGiven &&
    outer === undefined &&
    findAll(frame.statements, isChanged).length === 0 &&
    variables.every((each) => [name, ...empty].includes(sourceOf(file, each))) &&
    variables.every((each) => assignedValues({ file, node: each }).length === 0) &&
    findAll(argumentsOf(node), ofType('scoped_call_expression')).every((each) => nameOf(file, each) === 'wrap') &&
    listCreated(level).every((type) => type === ENVELOPE || type === POSTPONING_STAMP)
  );
}

function listCreated({ file, node }: Located): readonly (string | null)[] {
  return findAll(argumentsOf(node), ofType('object_creation_expression')).map((each) =>
    createdClass({ file, node: each }),
  );
}
