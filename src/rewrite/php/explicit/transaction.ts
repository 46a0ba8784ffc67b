/**
 * The explicit form for a handler whose messages all go to a `doctrine://` transport. That transport is a table of the
 * same database, so no outbox is needed. One ordinary transaction makes the writes and the messages commit together:
 *   $em->wrapInTransaction(function () { $em->flush(); $bus->dispatch(new Placed()); });
 */
import type { CodemodResult } from '../../../core/outcome.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { findSymfonyObstacle } from '../../../outbox-code/common/php-application.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { blocked, isBlocked, readFunction } from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { findConstructions } from '../writing/project-tests/constructions.js';
import { checkFlushingCallers } from '../rules/callers.js';
import { checkFlushAfterScope, isAlwaysFlushed } from '../rules/late-flushes.js';
import { hasDeferredDispatch, isToOwnDatabase, ONE_TRANSACTION, OWN_DATABASE } from '../rules/own-database.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { planCaptures, wrapRegion } from '../reading/source/closure.js';
import { isBlock } from '../reading/source/flow.js';
import { startsLine } from '../reading/source/layout.js';
import { toRegion, type Region } from '../reading/source/region.js';
import { Imports } from '../reading/source/imports.js';
import {
  ancestorsOf,
  contains,
  describe,
  isLoop,
  nameOf,
  parametersOf,
  type Located,
} from '../reading/source/nodes.js';
import { classAround, declaredClass, findMethod, propertiesOf } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import { hasFlushListeners } from '../reading/trace/flush-listeners.js';
import { findRegions } from '../reading/trace/regions.js';
import { isWrite, rootOf, swallowersOf } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { toScopePlan, checkScope } from '../transaction-rules/scope-checks.js';
import { breaksAfterDeadlock } from './mysql.js';
import { findEarlyFailure, guardFlushObserver } from './surroundings.js';

const MANAGER = 'Doctrine\\ORM\\EntityManagerInterface';

/**
 * Puts a transaction of Doctrine's own around writes and their messages for `doctrine://`.
 * Throws a refusal where only a scope keeps the behaviour.
 */
export function planTransaction(plan: Plan, findings: HandlerFindings): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, findings[0].handler.span);
  if (handler === null) return blocked(plan);
  const [owner, regions] = [classAround(handler), findRegions(code, handler, findings)];
  if (owner === null || regions === null)
    refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(plan)} are not statements of one method.`,
    );
  if (findConstructions(code.project, owner, nameOf(handler.file, handler.node)).length > 0)
    refuse(
      'constructed-by-hand',
      `A test builds the class of ${describeSubject(plan)}, and a mocked 'wrapInTransaction' does not run its closure.`,
    );
  checkFlushingCallers(plan, handler);
  checkFlushAfterScope(plan, handler);
  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  const wraps = regions.flatMap((region) => {
    const scope = toScopePlan(plan, handler, region, findings);
    guardSteps(scope);
    if (checkScope(scope).isReadCommitted)
      refuse('transaction-shape', `${describeSubject(plan)} reads twice, so its transaction has to be READ COMMITTED.`);
    const manager = findManager(scope, handler) ?? injector.useService(MANAGER, 'EntityManager');
    const open = canUseWrapInTransaction(scope)
      ? `${manager}->wrapInTransaction(`
      : `${manager}->getConnection()->transactional(`;
    const asked = [...Object.keys(verdict.answered), ...verdict.questions.map(({ id }) => id)];
    // The question `closed` means that code goes on after a rollback. `transactional` leaves the manager open for it.
    if (!canUseWrapInTransaction(scope) && asked.some((id) => id.startsWith('closed:')))
      refuse(
        'transaction-shape',
        `After a rollback in ${describeSubject(plan)}, the entity manager would take its changes for saved.`,
      );
    const wrapped = regions.length === 1 ? withPersists(region, manager) : region;
    const captures = planCaptures(wrapped, { takesReference: referenceTakers(code.project), mayReturn: true }, verdict);
    return wrapRegion(wrapped, captures, [{ open, close: ')' }]);
  });
  const injected = injector.edits(imports);
  // Promoted parameters and attributes need PHP 8, so an old application can only get an assignment in its constructor.
  const isClassicInjection =
    findMethod(owner, '__construct') !== undefined &&
    injected.some(({ text }) => /\$this->\w+ = /.test(text)) &&
    !injected.some(({ text }) => text.includes('#['));
  if (injected.length > 0 && isOldApplication(plan) && !isClassicInjection)
    refuse(
      'not-injectable',
      `Give the class of ${describeSubject(plan)} an 'EntityManagerInterface' property, and run this again.`,
    );
  if (isBlocked(plan)) return blocked(plan);
  const followUps = [ONE_TRANSACTION, OWN_DATABASE, ...verdict.notes];
  return { kind: 'edits', edits: [...imports.edits(), ...injected, ...wraps], followUps, answers: verdict.answered };
}

/** True if the application cannot run the generated code. */
function isOldApplication({ code: { context } }: Plan): boolean {
  return findSymfonyObstacle(context.workspace, context.service) !== null;
}

/**
 * Refuses what a plain transaction cannot hold: a send to a broker, a deferred dispatch, or an error that is caught.
 */
function guardSteps(plan: ScopePlan): void {
  const { steps } = plan;
  if (steps.some(({ kind, transactions }) => kind === 'flush' && transactions.length === 0))
    guardFlushObserver(plan.code);
  if (breaksAfterDeadlock(plan.code))
    refuse(
      'transaction-shape',
      'On MySQL, one deadlock in a nested transaction would break the connection for the rest of the process. Set up the outbox, whose bundle mends that, and run this again.',
    );
  const sends = steps.filter(({ kind }) => kind === 'publish');
  const early = sends.find((step) => !isToOwnDatabase(plan, step));
  if (early !== undefined)
    refuse('several-publishes', `${describe(early)} may go to a broker, and would do so before the commit.`);
  if (hasDeferredDispatch(plan) || plan.isAlwaysInTransaction)
    refuse(
      'publish-options',
      `A 'DispatchAfterCurrentBusStamp' may take a message of ${describeSubject(plan)} out of the transaction.`,
    );
  // Before DBAL 4 a nested rollback spoils the whole transaction, and PostgreSQL turns the commit after a caught error into a rollback.
  const caught = steps.find(
    (step) =>
      step.kind === 'rollback' ||
      ((isWrite(step) || step.kind === 'read' || sends.includes(step)) && swallowersOf(step, /./).length > 0),
  );
  if (caught !== undefined)
    refuse('catch-in-span', `The code may go on after ${describe(caught)}, which takes savepoints.`);
}

/**
 * Whether `wrapInTransaction` keeps the behaviour; if not, the connection's `transactional` is used. It ends with a
 * flush, and closes the entity manager after any error, also one before the first write.
 */
function canUseWrapInTransaction(plan: ScopePlan): boolean {
  const { code, steps, region } = plan;
  const first = steps.find(({ kind }) => kind === 'flush');
  // The steps of the whole function, up to the end of the wrapped statements.
  const survey = traceBody(code, { file: region.file, node: region.fn }).filter(
    (step) => rootOf(step).node.end <= region.end,
  );
  return (
    first !== undefined &&
    !isOldApplication(plan) &&
    !ancestorsOf(rootOf(first).node).some(
      (node) => contains(region, node) && (isLoop(node) || node.type === 'if_statement'),
    ) &&
    !steps.some(({ kind, index }) => index < first.index && /^(?:throw|external|library|statement)$/.test(kind)) &&
    survey.every(
      (step) => step.kind !== 'change' || !contains(region, rootOf(step).node) || isAlwaysFlushed(survey, step),
    ) &&
    !hasFlushListeners(code) &&
    findEarlyFailure(code) === undefined
  );
}

/** Returns the entity manager that the handler has at hand, if that can only be the default one. */
function findManager({ code, region, steps }: ScopePlan, handler: Located): string | undefined {
  const { file, fn } = region;
  const isManager = (type: string | null): boolean => type === MANAGER || type === 'Doctrine\\ORM\\EntityManager';
  const managers = [
    ...parametersOf(fn)
      .filter((node) => isManager(declaredClass({ file, node })))
      .map((node) => ({ node, text: nameOf(file, node) })),
    ...propertiesOf(classAround(handler) ?? handler)
      .filter(({ type }) => isManager(type))
      .map(({ name, node }) => ({ node, text: `$this->${name}` })),
  ];
  const flushed = steps
    .filter(({ kind, frame }) => kind === 'flush' && frame.caller === null)
    .filter((step) => {
      const callee = code.resolved(step)?.callee;
      return callee?.kind === 'external' && isManager(callee.module);
    })
    .map(({ node }) => sourceOf(file, fieldOf(node, 'object')))
    .find((text) => /^\$this->\w+$/.test(text) || managers.some((each) => each.text === text));
  const nonNullable = managers.find(({ node }) => !/\?|null/i.test(sourceOf(file, node)));
  if (flushed !== undefined) return flushed;
  return code.settings.entityManagers.length <= 1 ? nonNullable?.text : undefined;
}

/** Extends a region by the `persist` and `remove` calls directly before it, which read best inside the transaction. */
function withPersists(region: Region, manager: string): Region {
  const { file, fn, statements } = region;
  const block = statements[0]?.parent;
  if (block == null || !isBlock(block)) return region;
  const isPersist = (statement: PhpNode): boolean =>
    /^->(?:persist|remove)\(\$\w+\);$/.test(sourceOf(file, statement).replace(manager, '')) &&
    startsLine(file.text, statement.start);
  const earlier = block.children.slice(0, block.children.indexOf(statements[0] as PhpNode));
  const persists = earlier.slice(earlier.findLastIndex((each) => !isPersist(each)) + 1);
  return toRegion(file, fn, [...persists, ...statements]) ?? region;
}
