/**
 * Tells the tracer which functions of the project a call or a dispatch runs. The analysis lists the callees
 * for all callers together, and this file narrows them to the current one. `frame.self` is the class of `$this` in a
 * frame.
 */
import type { FunctionRef, ResolvedCall } from '../../../../core/finding.js';
import { oncePerObject } from '../../../../core/memo.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import {
  argumentValues,
  bodyOf,
  contains,
  findAll,
  isClosure,
  oncePerNode,
  parametersOf,
  type Located,
} from '../source/nodes.js';
import { classAround, declaredClass, type PhpProject } from '../source/project.js';
import type { PhpCode } from './code.js';
import { messageClass } from './message-class.js';
import { levelsOf, type Level } from './steps.js';
import { parameterOf } from './types.js';

/** Whether a call or a property access is on `$this`, `self`, `static` or `parent`. */
export const isOnThis = oncePerNode(({ file, node }) =>
  /^(?:\$this|self|static|parent)$/.test(sourceOf(file, fieldOf(node, 'object') ?? fieldOf(node, 'scope'))),
);

/** By call, and then by the class of `$this` where that matters. */
const callees = new WeakMap<PhpNode, Map<string | null, readonly Located[]>>();

/** Returns the functions that a call of the project's code may run. */
export function calleesOf(code: PhpCode, caller: Level): readonly Located[] {
  const known = callees.getOrInsertComputed(caller.node, () => new Map<string | null, readonly Located[]>());
  return known.getOrInsertComputed(isOnThis(caller) ? caller.frame.self : null, () => {
    const callee = code.resolved(caller)?.callee;
    return locateAll(code, caller, callee?.kind === 'project' ? callee.functions : []);
  });
}

/** Returns those of some functions that are not generated and can run at a call, each once. */
export function locateAll(code: PhpCode, caller: Level, functions: readonly FunctionRef[]): readonly Located[] {
  const found = functions
    .filter(({ span }) => !code.isGenerated(span.file))
    .flatMap(({ span }) => code.project.functionAt(span) ?? []);
  return [...new Map(possibleCallees(code, caller, found).map((each) => [each.node, each])).values()];
}

/**
 * A base class's call of an abstract method resolves to every subclass. Only relatives of this frame's class can run.
 */
function possibleCallees({ project }: PhpCode, caller: Level, callees: readonly Located[]): readonly Located[] {
  const { self } = caller.frame;
  if (callees.length <= 1 || self === null || !isOnThis(caller)) return callees;
  const relatives = [self, ...project.descendants(self).map(({ name }) => name)].flatMap(project.lineage);
  const related = callees.filter((callee) => {
    const owner = classAround(callee);
    return owner?.node.type !== 'class_declaration' || relatives.includes(owner.name);
  });
  return related.length > 0 ? related : callees;
}

/**
 * Whether a callee is a closure that the trace has passed already. Its steps are listed where it is written, so it must
 * not be entered again where it is called.
 */
export function isHandedDown(closure: Located, caller: Level): boolean {
  if (!isClosure(closure.node)) return false;
  const callee = fieldOf(caller.node, 'function');
  const isParameter = callee !== undefined && parameterOf({ file: caller.file, node: callee }) !== undefined;
  return (
    (isParameter && caller.frame.caller !== null) ||
    levelsOf(caller).some(
      ({ frame }) => frame.file === closure.file && frame.statements.some((each) => contains(each, closure.node)),
    )
  );
}

/**
 * Returns the listeners that a dispatch runs. The analysis lists those of every message that passes through this call,
 * and the class of this caller's message narrows that.
 */
export function listenersOf(code: PhpCode, level: Level, resolved: ResolvedCall | undefined): readonly FunctionRef[] {
  const deliveries = resolved?.deliveries ?? [];
  const hasSeveralDestinations = new Set(deliveries.map(({ destination }) => destination)).size > 1;
  if (!hasSeveralDestinations && !code.isPublish(level)) return deliveries.flatMap(({ listeners }) => listeners);
  const { project } = code;
  const type = messageClass(code, level, 0);
  const isKnown = type !== null && project.findClass(type) !== null && argumentValues(level.node).length === 1;
  // If the message's class is not certain, every listener may run.
  if (!isKnown) return deliveries.flatMap(({ listeners }) => listeners);
  const names = [...project.lineage(type), ...project.descendants(type).map(({ name }) => name)].map(shortName);
  return deliveries
    .filter(({ destination }) => destination === null || names.includes(shortName(destination)))
    .flatMap(({ listeners }) => listeners);
}

const MAIL_EVENT = 'Symfony\\Component\\Mailer\\Event\\MessageEvent';

const SKIPS_QUEUED = /^if\s*\((?:true === )?\$\w+->isQueued\(\)(?: === true)?\)\s*\{?\s*return;/;

/**
 * Returns the project's methods that take the event which the Mailer fires as it queues a mail. One that first of all
 * returns for a queued mail acts only in the worker.
 */
export const mailListeners = oncePerObject((project: PhpProject): readonly Located[] =>
  project.sourcesMentioning('MessageEvent').flatMap((file) =>
    findAll([file.root], ({ type }) => type === 'method_declaration')
      .filter((method) => parametersOf(method).some((node) => declaredClass({ file, node }) === MAIL_EVENT))
      .filter(
        (method) =>
          !SKIPS_QUEUED.test(
            sourceOf(
              file,
              bodyOf(method).find(({ type }) => type !== 'comment'),
            ),
          ),
      )
      .map((node) => ({ file, node })),
  ),
);
