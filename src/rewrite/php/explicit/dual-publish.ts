/**
 * Rewrites a Symfony handler to dual-publish in the explicit form, which uses Doctrine's own transaction and no scope:
 *   $envelope = $em->wrapInTransaction(function () { $em->flush(); return $this->outbox->store(new Placed()); });
 *   $bus->dispatch($envelope);
 * `store` bypasses the bus, so this fits only a plain `flush` and `dispatch`, or a loop that dispatches an aggregate's
 * events. Most of the file refuses all other code.
 */
import type { Edit } from '../../../core/edit.js';
import { transactionsOf, type Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { isSameSpan } from '../../../core/place.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { supports } from '../../../outbox-code/api-level.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { blocked, isBlocked, readFunction, toResult, DEPLOY_FIRST, renderSnippet } from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { findConstructions } from '../writing/project-tests/constructions.js';
import { askAboutTests } from '../writing/project-tests/doubles.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { findThrownSendReaction } from '../rules/reactions.js';
import { checkGeneratedCode } from '../rules/service.js';
import { closureHead, planCaptures, surround } from '../reading/source/closure.js';
import { isBlock, statementsOf } from '../reading/source/flow.js';
import { Imports } from '../reading/source/imports.js';
import { indentAt, indentUnit, insert, quote, replace, startsLine } from '../reading/source/layout.js';
import { argumentsOf, describe, findAll, isCall, nameOf, type Located, type PhpFile } from '../reading/source/nodes.js';
import { classAround } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import { toRegion, type Region } from '../reading/source/region.js';
import { hasFlushListeners } from '../reading/trace/flush-listeners.js';
import { setsUnmappedProperty } from '../reading/trace/entity-changes.js';
import { findRegions } from '../reading/trace/regions.js';
import { hasOwnMiddleware, isAlsoSynchronous } from '../reading/trace/routing.js';
import { rootOf } from '../reading/trace/steps.js';
import { classOf, ENVELOPE, withoutEnvelope } from '../reading/trace/types.js';
import { checkScope, ALL_OR_NOTHING, toScopePlan } from '../transaction-rules/scope-checks.js';
import { guardFlushObserver } from './flush-observers.js';

/** Names that show that a dispatch may do more than send, although the bus has only the default middleware. */
const busHooks = ['SendMessageToTransportsEvent', 'DeduplicateStamp', 'DefaultStampsProviderInterface'];

/**
 * Wraps the flush and a `store` in `wrapInTransaction`, and dispatches the stored envelope after it.
 * Throws a refusal where only the scoped form keeps the behaviour.
 */
export function planExplicit(plan: Plan, findings: HandlerFindings): CodemodResult {
  const { code, verdict } = plan;
  const [finding] = findings;
  const handler = readFunction(plan, finding.handler.span);
  if (handler === null) return blocked(plan, renderSnippet(findings));
  guardFinding(plan, findings);
  checkTests(plan, handler);
  // The statements from the write to the publish, without the `persist` calls before them.
  const [narrow] = findRegions(code, handler, findings) ?? [];
  const shape = narrow === undefined ? null : readShape(plan, narrow, finding);
  if (narrow === undefined || shape === null)
    refuse(
      'transaction-shape',
      `${describeSubject(plan)} does not call 'flush' and then 'dispatch' as statements of one block, with only the message built between them, or a 'foreach' around that 'dispatch' alone.`,
    );
  const reaction = findThrownSendReaction(code, { file: narrow.file, node: shape.dispatch });
  if (reaction !== undefined)
    refuse(
      'transaction-shape',
      `${describe(reaction)} may undo or repeat the work when the send fails, and recovery would still send the stored message. Leave out '--form explicit'.`,
    );
  const region = withPersists(narrow, shape.manager);
  const scopePlan = toScopePlan(plan, handler, region, findings);
  const scope = checkScope(scopePlan);
  const later = scopePlan.steps
    .filter((step) => rootOf(step).node.start >= shape.flush.end)
    .find((step) => step.kind !== 'publish' && !(step.kind === 'change' && setsUnmappedProperty(code, step)));
  if (shape.loop !== undefined && later !== undefined)
    refuse(
      'transaction-shape',
      `${describe(later)} follows the flush, and 'wrapInTransaction' would take it into the transaction. Leave out '--form explicit'.`,
    );
  if (scopePlan.steps.filter(({ kind }) => kind === 'publish').length > 1 || scope.logsSendErrors)
    refuse(
      'several-publishes',
      `${describeSubject(plan)} publishes more than one message between its write and its dispatch.`,
    );
  if (scope.isReadCommitted)
    refuse(
      'transaction-shape',
      `${describeSubject(plan)} reads twice, so its transaction has to be READ COMMITTED, which 'wrapInTransaction' cannot set.`,
    );
  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  const edits = [...wrap(scopePlan, shape, injector.use('Outbox'), imports), ...injector.edits(imports)];
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'outbox');
  if (isBlocked(plan)) return blocked(plan, renderSnippet(findings));
  return toResult(plan, [...imports.edits(), ...edits], [scope], [ALL_OR_NOTHING, DEPLOY_FIRST]);
}

/** Asks if tests build the handler's class. Unlike a scope, this form changes the calls that their mocks receive. */
function checkTests(plan: Plan, handler: Located): void {
  const owner = classAround(handler);
  const sites = owner === null ? [] : findConstructions(plan.code.project, owner, nameOf(handler.file, handler.node));
  if (sites.length === 0) return;
  const why =
    "A mocked 'wrapInTransaction' does not run its closure, and the bus gets an envelope in place of the message; the default form avoids both.";
  askAboutTests(plan, sites, why);
}

/** Returns the name of the bus that the message is dispatched on, or null if it may be one of several. */
function findBusName({ code }: Plan, { publish }: Finding): string | null {
  const { buses, defaultBus } = code.settings.messenger;
  const onlyBus = buses.size === 1 ? defaultBus : null;
  return publish.route.client ?? onlyBus;
}

/**
 * Refuses unless the handler dispatches one message itself, outside a transaction, and no middleware or listener of the
 * project takes part.
 */
function guardFinding(plan: Plan, [finding, ...more]: HandlerFindings): void {
  const { code } = plan;
  const { publish, writes } = finding;
  const who = describeSubject(plan);
  // One dispatch in a loop has a finding for each class of its events.
  if (more.some((each) => !isSameSpan(each.publish.span, publish.span)))
    refuse('several-publishes', `${who} publishes more than one message.`);
  if (publish.bus !== 'messenger' || publish.path.length > 0)
    refuse('bridge', `${who} does not call Messenger itself.`);
  if (writes.flatMap(transactionsOf).some((site) => site !== null))
    refuse('transaction-handed-in', `${who} can run in a transaction, whose commit the dispatch has to wait for.`);
  const bus = findBusName(plan, finding);
  const hasHook = busHooks
    .flatMap((name) => code.project.sourcesMentioning(name))
    .some(({ path }) => !code.isGenerated(path));
  if (bus === null || hasOwnMiddleware(code, bus) || hasHook || code.settings.problems.length > 0)
    refuse('publisher-does-more', `The bus of ${who} has middleware or listeners that 'store' would go past.`);
  const classes = [finding, ...more].flatMap((each) => each.publish.messageClasses ?? []);
  if (classes.some((name) => isAlsoSynchronous(code, name)))
    refuse('publisher-does-more', `The message of ${who} is also handled during the dispatch.`);
  guardFlushObserver(code);
  if (hasFlushListeners(code))
    refuse('hook', "'wrapInTransaction' flushes once more, and the project has a listener that every flush runs.");
}

/** The parts of `$em->flush(); $bus->dispatch(…);` that the rewrite needs. */
interface Shape {
  /** The entity manager, as the handler writes it. */
  readonly manager: string;
  readonly flush: PhpNode;
  readonly dispatch: PhpNode;
  /** The `foreach` that consists of the dispatch. */
  readonly loop: PhpNode | undefined;
  /** The bus's name, unless it is the default one. */
  readonly bus: string | null;
}

/**
 * Returns null unless the statements end in a flush, local assignments and a plain dispatch. `wrapInTransaction` ends
 * with a flush, so nothing after the handler's own may change an entity.
 */
function readShape(plan: Plan, { file, statements, returns, continues }: Region, finding: Finding): Shape | null {
  const calls = statements.map((statement) => callIn(statement));
  const loop = statements.findLast((each) => each === statements.at(-1) && each.type === 'foreach_statement');
  const dispatch = loop === undefined ? calls.at(-1) : findOnlyCall(loop);
  const at = calls.findLastIndex((call) => call !== undefined && nameOf(file, call) === 'flush');
  const flush = calls[at];
  const manager = flush && fieldOf(flush, 'object');
  if (dispatch?.start !== finding.publish.span.start) return null;
  if (flush === undefined || manager === undefined) return null;
  if (returns || continues.length > 0) return null;
  const isManager = /^Doctrine\\ORM\\EntityManager(?:Interface)?$/.test(
    classOf(plan.code.project, { file, node: manager }) ?? '',
  );
  const between = statements.slice(at + 1, -1);
  // Only getters run after the flush, no argument is named or spread, and the bus is a variable or a property. The
  // method that releases a loop's events is judged by its trace.
  const isPlainDispatch =
    between.every((statement) => isLocalAssignment(statement)) &&
    [...(loop === undefined ? between : []), ...argumentsOf(dispatch)].every((node) => onlyReads({ file, node })) &&
    argumentsOf(dispatch).every(
      (each) => fieldOf(each, 'name') === undefined && !/^\.\.\./.test(sourceOf(file, each)),
    ) &&
    /^\$(?:this->)?\w+->dispatch\($/.test(
      file.text.slice(dispatch.start, (fieldOf(dispatch, 'arguments')?.start ?? 0) + 1),
    ) &&
    statements.every(({ start }) => startsLine(file.text, start));
  const [message] = argumentsOf(dispatch).flatMap(({ children }) => children);
  const declared = message && classOf(plan.code.project, { file, node: withoutEnvelope({ file, node: message }) });
  const type = loop === undefined ? declared : (declared ?? finding.publish.messageClasses?.[0]);
  // An envelope from elsewhere may have any stamp.
  const hasKnownStamps = type != null && type !== ENVELOPE && !/DispatchAfterCurrentBus|TransportNames/.test(file.text);
  const hasLiteralStamps = argumentsOf(dispatch)
    .slice(1)
    .every((each) => each.children[0]?.type === 'array_creation_expression');
  const bus = findBusName(plan, finding);
  if (!isManager || !isPlainDispatch || !hasKnownStamps || !hasLiteralStamps) return null;
  return {
    manager: sourceOf(file, manager),
    flush,
    dispatch,
    loop,
    bus: bus === plan.code.settings.messenger.defaultBus ? null : bus,
  };
}

/** Returns the method call that a statement consists of, or undefined for any other statement. */
function callIn({ type, children: [inner] }: PhpNode): PhpNode | undefined {
  if (type !== 'expression_statement') return undefined;
  if (inner?.type !== 'member_call_expression') return undefined;
  return inner;
}

function findOnlyCall(loop: PhpNode): PhpNode | undefined {
  const body = fieldOf(loop, 'body');
  const [only, other] = body?.type === 'compound_statement' ? statementsOf(body) : [];
  return only === undefined || other !== undefined ? undefined : callIn(only);
}

function isLocalAssignment({ type, children: [inner] }: PhpNode): boolean {
  return (
    type === 'expression_statement' &&
    inner?.type === 'assignment_expression' &&
    fieldOf(inner, 'left')?.type === 'variable_name'
  );
}

/** Whether each method that some code calls on an object is a getter, by its shape and name. */
function onlyReads({ file, node }: Located): boolean {
  return findAll([node], (each) => isCall(each) && fieldOf(each, 'object') !== undefined).every(
    (call) =>
      /^(?:get|is|has|to|with|format)(?:[A-Z0-9]|$)/.test(nameOf(file, call)) ||
      (argumentsOf(call).length === 0 &&
        /^(?:\w*Id|id|uuid|value|name|email|total|amount|now|count)$/.test(nameOf(file, call))),
  );
}

/** Extends a region by the `persist` and `remove` calls directly before it, which read best inside the transaction. */
export function withPersists(region: Region, manager: string): Region {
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

/**
 * Returns the edits that wrap the region, turn its `dispatch` into `store`, and dispatch the envelope after the commit.
 */
function wrap(
  { code, region, verdict }: ScopePlan,
  { manager, dispatch, loop, bus }: Shape,
  outbox: string,
  imports: Imports,
): readonly Edit[] {
  const { file, fn } = region;
  const list = fieldOf(dispatch, 'arguments') ?? dispatch;
  const call = file.text.slice(dispatch.start, list.start);
  const envelope = freeVariable(file, fn, 'envelope');
  const result = loop === undefined ? envelope : freeVariable(file, fn, 'envelopes');
  const { uses } = planCaptures(region, { takesReference: referenceTakers(code.project), mayReturn: false }, verdict);
  // The bus itself is called outside the closure.
  const receiver = /^\$\w+/.exec(call)?.[0] ?? '';
  const inside = file.text.slice(region.start, dispatch.start) + sourceOf(file, list);
  const needed = uses.filter((name) => name !== receiver || new RegExp(`\\${name}\\b`).test(inside));
  const head = closureHead(needed, loop === undefined ? imports.nameFor(ENVELOPE) : 'array');
  const opening = `${result} = ${manager}->wrapInTransaction(${head}`;
  const last = argumentsOf(dispatch).at(-1);
  const { workspace, service } = code.context;
  let namedArguments = bus === null ? '' : `, bus: ${quote(bus)}`;
  if (supports(workspace, service, 'sendNotes')) namedArguments += ', alsoSends: true';
  const previous = region.statements.at(-2);
  const { start } = loop ?? dispatch;
  const [indent, unit] = [indentAt(file.text, start), indentUnit(file)];
  const lacksBlankLine = previous !== undefined && /^[ \t]*\r?\n[ \t]*$/.test(file.text.slice(previous.end, start));
  const send = `${call}(${envelope});`;
  const around =
    loop === undefined
      ? surround(region, [opening], [], ['});'], [send])
      : [
          ...surround(
            region,
            [opening],
            ['', `return ${result};`],
            ['});'],
            [`foreach (${result} as ${envelope}) {`, unit + send, '}'],
          ),
          insert(file, start, `${result} = [];\n${indent}${unit}`),
        ];
  const lead = loop === undefined ? 'return' : `${result}[] =`;
  return [
    ...(lacksBlankLine ? [insert(file, start - indent.length, '\n')] : []),
    ...around,
    replace(file, { start: dispatch.start, end: list.start }, `${lead} ${outbox}->store`),
    ...(namedArguments === '' || last === undefined ? [] : [insert(file, last.end, namedArguments)]),
  ];
}

/** Returns the first of `$envelope`, `$storedEnvelope`, `$storedEnvelope2` and so on that a function does not use. */
function freeVariable(file: PhpFile, fn: PhpNode, wanted: 'envelope' | 'envelopes'): string {
  const text = sourceOf(file, fn);
  const isFree = (name: string): boolean => !new RegExp(`[$'"{]${name}\\b`).test(text);
  if (isFree(wanted)) return `$${wanted}`;
  const other = `storedE${wanted.slice(1)}`;
  let name = other;
  for (let count = 2; !isFree(name); count += 1) name = `${other}${count}`;
  return `$${name}`;
}
