/**
 * Checks and rewrites a publish that bypasses Messenger. A scope cannot intercept it, so the call itself is edited to
 * go through the outbox, and the relay repeats it later. Where there is no port, the arguments of a client's call are
 * stored (client-calls.ts).
 */
import type { Edit } from '../../../../core/edit.js';
import { isOnMessenger, type Finding } from '../../../../core/finding.js';
import { note } from '../../../../core/note.js';
import { isSameSpan } from '../../../../core/place.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { BEAR_DUPLICATES, portDuplicatesText } from '../../../engine/questions/messages.js';
import { questionId, Verdict } from '../../../engine/verdict.js';
import { checkPortInKernels } from '../../rules/kernels.js';
import { checkMessage, findEventIdOwner } from '../../rules/messages.js';
import type { ScopePlan } from '../../rules/plan-state.js';
import { doesMoreThanLog, SEND_ERRORS, useOf } from '../../rules/sends.js';
import type { Imports } from '../../reading/source/imports.js';
import { insert, quote, replace } from '../../reading/source/layout.js';
import {
  argumentsOf,
  describe,
  findAll,
  isCall,
  nameOf,
  ownPropertyName,
  parametersOf,
  spanOf,
  type Located,
} from '../../reading/source/nodes.js';
import { classAround, declaredClass, findMethod, propertiesOf } from '../../reading/source/project.js';
import { isEntity } from '../../reading/trace/entities.js';
import {
  catchAround,
  isInside,
  isWrite,
  rootOf,
  swallowersOf,
  type Level,
  type TraceStep,
} from '../../reading/trace/steps.js';
import { classOf } from '../../reading/trace/types.js';
import { isWiredByName } from '../../reading/trace/wiring.js';
import { checkClientCall, findClientCall, stepsBelow, type ClientCall } from './client-calls.js';

/** A call of a project's publisher that does not end in Messenger. The relay repeats it for each message. */
export interface PortCall extends Level {
  /** The class or interface of the publisher. */
  readonly port: string;
  /** The class of its message parameter. */
  readonly message: string;
}

export interface StoredCalls {
  readonly portCalls: readonly PortCall[];
  readonly clientCalls: readonly ClientCall[];
}

/**
 * Returns the calls through which the region reaches a client other than Messenger. Refuses those that cannot be
 * repeated.
 */
export function findStoredCalls(plan: ScopePlan): StoredCalls {
  const publishes = plan.findings.filter(isThroughPort).map(({ publish }) => publish);
  const steps = plan.steps.filter(
    (step) => step.kind === 'publish' && publishes.some(({ span }) => isSameSpan(span, spanOf(step))),
  );
  const bus = publishes[0]?.bus ?? '';
  if (publishes.length > 0 && steps.length === 0) refuseClient(plan, `The call of '${bus}' was not found`);
  const [portCalls, clientCalls]: [PortCall[], ClientCall[]] = [[], []];
  for (const group of Map.groupBy(steps, (step) => rootOf(step).node).values()) {
    const root = rootOf(group[0] as TraceStep);
    // Try the call as a port on a scratch verdict, so that its refusals count only if the port is chosen.
    const trial = new Verdict({});
    const port = toPortCall({ ...plan, verdict: trial }, root);
    const found = group.map((step) => findClientCall(plan, step));
    const calls = found.filter((each) => typeof each !== 'string');
    const obstacle = found.find((each) => typeof each === 'string');
    // A port's messages keep their class, but an entity is better stored as what the publisher makes of it.
    const message = plan.code.project.findClass(port?.message ?? '');
    const prefersPort = trial.reasons.length === 0 && message !== null && !isEntity(plan.code, message);
    if (port !== null && (prefersPort || obstacle !== undefined)) portCalls.push(toPortCall(plan, root) ?? port);
    else if (obstacle !== undefined) refuseClient(plan, obstacle);
    else clientCalls.push(...calls);
  }
  for (const call of clientCalls) checkClientCall(plan, call, bus);
  return { portCalls, clientCalls };
}

function refuseClient({ verdict }: ScopePlan, obstacle: string): void {
  verdict.refuse(
    'no-codemod',
    `${obstacle}, so a resend cannot repeat the publish. Move all use of the client into one method of a service, which takes scalars and arrays or one typed message.`,
  );
}

/** Reads a call as that of a port, and checks it. Returns null unless it passes only typed messages to a property. */
function toPortCall(plan: ScopePlan, call: Level): PortCall | null {
  const { project } = plan.code;
  const { file, node } = call;
  const receiver = fieldOf(node, 'object');
  const property = ownPropertyName(file, receiver);
  const port = receiver === undefined || property === null ? null : classOf(project, { file, node: receiver });
  const method = project
    .lineage(port ?? '')
    .flatMap((name) => project.findClass(name) ?? [])
    .flatMap((owner) => {
      const found = findMethod(owner, nameOf(file, node));
      if (found === undefined) return [];
      return { file: owner.file, node: found };
    })[0];
  if (port === null || property === null || method === undefined) return null;
  const [parameter] = parametersOf(method.node);
  if (parameter === undefined) return null;
  const message = declaredClass({ file: method.file, node: parameter });
  const given = argumentsOf(node);
  // The call passes nothing but messages: one, or any number to a variadic parameter.
  const passesOnlyMessages = parameter.type === 'variadic_parameter' || (given.length === 1 && !isSpread(given[0]));
  const isPlain = node.type === 'member_call_expression' && given.every((each) => fieldOf(each, 'name') === undefined);
  if (message === null || !passesOnlyMessages || !isPlain || given.length === 0) return null;
  const found = { ...call, port, message };
  checkWiring(plan, found, property);
  checkPortInKernels(plan, port);
  checkPort(plan, found);
  return found;
}

function isSpread(argument: PhpNode | undefined): boolean {
  return argument !== undefined && childOfType(argument, 'variadic_unpacking') !== undefined;
}

/** Refuses a port that may not be the autowired service of its type, which is the one that the relay gets. */
function checkWiring({ code, verdict }: ScopePlan, call: PortCall, property: string): void {
  const owner = classAround(call);
  const constructor = owner === null ? undefined : findMethod(owner, '__construct');
  const parameters = constructor === undefined ? [] : parametersOf(constructor);
  const candidates = parameters.filter((node) => declaredClass({ file: call.file, node }) === call.port);
  const isOwn = owner !== null && propertiesOf(owner).some(({ name }) => name === property);
  if (!isOwn || candidates.length === 0 || candidates.some((node) => isWiredByName(code, { file: call.file, node })))
    verdict.refuse(
      'client-unknown',
      `${describe(call)} may use another '${shortName(call.port)}' than the one that is autowired by type, which a resend would use. Give this one an interface of its own, and take it in the constructor.`,
    );
}

/**
 * Checks that the relay can repeat the port's call: it only publishes, its result is unused, and its errors get out.
 */
function checkPort(plan: ScopePlan, call: PortCall): void {
  const { code, steps, verdict } = plan;
  const inner = stepsBelow(steps, call);
  if (useOf(call) !== 'discarded')
    verdict.refuse(
      'publish-result-used',
      `The result of ${describe(call)} is used, and a stored message has none yet.`,
    );
  const write = inner.find((step) => isWrite(step) && catchAround(step) === undefined);
  if (write !== undefined)
    verdict.refuse(
      'publisher-does-more',
      `${describe(call)} also writes, in ${describe(write)}, which a resend would repeat. Separate the write from the publish.`,
    );
  for (const clause of inner.flatMap((step) => (step.kind === 'publish' ? swallowersOf(step, SEND_ERRORS) : [])))
    if (isInside(clause, call)) checkSwallower(plan, clause);
  checkMessage(plan, call.message);
  if (findEventIdOwner(code, call.message) === undefined)
    verdict.ask(
      questionId('duplicates', call.message),
      portDuplicatesText(shortName(call.message), shortName(call.port)),
      [BEAR_DUPLICATES],
    );
  verdict.notes.add(
    note(
      'task',
      `A resend calls '${shortName(call.port)}::${nameOf(call.file, call.node)}' and marks the message as sent when that returns. Let it wait for the broker's confirmation.`,
    ),
  );
}

/**
 * Checks a `catch` in the port that swallows the broker's errors. The relay counts a call that returns as sent, so the
 * `catch` is refused unless it passes the message to a fallback.
 */
function checkSwallower({ verdict }: ScopePlan, clause: Level): void {
  const messages = parametersOf(clause.frame.fn).map((each) => nameOf(clause.file, each));
  const handsOn = findAll([clause.node], isCall).some((node) =>
    argumentsOf(node).some((each) => isMessage(clause, each, messages)),
  );
  if (handsOn && doesMoreThanLog(clause))
    verdict.notes.add(
      `While the broker is down, resent messages go to the fallback in ${describe(clause)} and count as sent.`,
    );
  else
    verdict.refuse(
      'publisher-does-more',
      `${describe(clause)} swallows the broker's errors, so a resend would mark lost messages as sent. Let the error through; the scope can log it.`,
    );
}

function isMessage({ file, node: clause }: Located, argument: PhpNode, parameters: readonly string[]): boolean {
  const text = sourceOf(file, argument).replace(/^\.\.\./, '');
  return parameters.includes(text) || (/^\$\w*(?:event|message)s?$/i.test(text) && text !== nameOf(file, clause));
}

/** Turns `$this->bus->publish(…)` into `$this->outbox->publishThrough(Bus::class, 'publish', […])`. */
export function rewritePortCall(call: PortCall, outbox: string, imports: Imports): readonly Edit[] {
  const { file, node } = call;
  const head = `${outbox}->publishThrough(${imports.nameFor(call.port)}::class, ${quote(nameOf(file, node))}, [`;
  return [...replaceCallHead(call, head), insert(file, node.end - 1, ']')];
}

/** Replaces a call up to and including its opening parenthesis. */
export function replaceCallHead({ file, node }: Located, head: string): readonly Edit[] {
  const list = fieldOf(node, 'arguments') ?? node;
  // Line breaks before the arguments get their indentation from the wrap, so only the first line is replaced.
  const firstLine = /^[^\r\n]*/.exec(file.text.slice(node.start, list.start + 1))?.[0] ?? '';
  const rest = [...file.text.slice(node.start + firstLine.length, list.start + 1).matchAll(/\S[^\r\n]*/g)];
  return [
    replace(file, { start: node.start, end: node.start + firstLine.length }, head),
    ...rest.map(({ index, 0: text }) => {
      const start = node.start + firstLine.length + index;
      return replace(file, { start, end: start + text.length }, '');
    }),
  ];
}

/** Whether a publish bypasses Messenger, through a port or through a broker's client. */
export function isThroughPort({ publish }: Finding): boolean {
  return !isOnMessenger(publish);
}
