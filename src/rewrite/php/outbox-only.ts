/**
 * Moves a PHP handler from dual-publish to outbox-only, where only the relay sends. There are three cases:
 * - The handler has a scope: `dualPublish(…)` becomes `storeOnly(…)`.
 * - It has the explicit form: `store(…, alsoSends: true)` becomes `storeForRelay(…)`, and its dispatch stays as a fallback.
 *   Where the code dispatches the envelope that `store` returns, that dispatch is removed, or the loop that only does so.
 * - The scope of a caller or of an inbox stores its messages: it gets a `storeOnly` scope of its own.
 */
import type { Edit } from '../../core/edit.js';
import type { Finding } from '../../core/finding.js';
import type { CodemodResult } from '../../core/outcome.js';
import { recordOutboxOnly } from '../../core/rewrite-record.js';
import { classNameOf } from '../../frontends/php/names.js';
import { fieldOf, sourceOf, type PhpNode } from '../../frontends/php/syntax.js';
import { shortName } from '../../ir/php.js';
import { supports } from '../../outbox-code/api-level.js';
import type { HandlerFindings } from '../engine/codemod.js';
import { refuse } from '../engine/refusal.js';
import { planOneTransaction } from './one-transaction/one-transaction-scope.js';
import { planDefaultScope } from './default-scope/default-scope.js';
import { isThroughPort } from './writing/capture/ports.js';
import { blocked, readFunction } from './writing/capture/scope.js';
import { describeSubject, type Plan } from './rules/plan-state.js';
import { dropsEnvelope, findStores } from './explicit/store-calls.js';
import { canHoldCommits, hasStoredInstances } from './rules/runtime.js';
import { isBlock, statementsOf } from './reading/source/flow.js';
import { dropImport } from './reading/source/imports.js';
import { deleteStatement, lineStart, replace, startsLine } from './reading/source/layout.js';
import {
  argumentsOf,
  argumentValues,
  closest,
  contains,
  describe,
  enclosingFunction,
  findAll,
  findOwn,
  nameOf,
  type Located,
} from './reading/source/nodes.js';
import { classAround, isTestFile } from './reading/source/project.js';
import { anchorOf, findOutboxCalls } from './reading/trace/regions.js';
import { hasOwnMiddleware, isAlsoSynchronous } from './reading/trace/routing.js';
import { assignedValues, ENVELOPE } from './reading/trace/types.js';
import { removeBus } from './unused-bus/remove-bus.js';

const ONLY_THE_RELAY =
  "Only the relay sends these messages now. In development and in tests they wait in the outbox until 'app:outbox:dispatch' runs.";

const DISPATCH_STAYS =
  "The dispatch stays. It sends only a message that could not be stored, and every message while 'OUTBOX_SCOPES' is off.";

/** Ends the legacy send: a scope becomes `storeOnly`, and the dispatch of a stored envelope goes. */
export function planOutboxOnly(plan: Plan, findings: HandlerFindings): CodemodResult {
  const { context } = plan.code;
  const [unmet] = context.gate;
  if (unmet !== undefined && context.force === null)
    refuse('gate-not-met', `${unmet.message} Pass it with '--force <why>'; the commit will say why.`);
  const handler = readFunction(plan, findings[0].handler.span);
  if (handler === null)
    return blocked(plan, "// Change 'dualPublish' to 'storeOnly', or remove the dispatch of the stored envelope.");
  const { file } = handler;
  const scopes = findOutboxCalls(handler, /^dualPublish$/).filter((node) => storesOnly(plan, { file, node }, findings));
  const dispatches = new Map<PhpNode, readonly Edit[]>();
  const stores = findStores(handler).filter(
    (node) => nameOf(file, node) === 'store' && dropsEnvelope(node) && hasStoredInstances(plan),
  );
  // The findings that neither a scope of this handler nor an explicit `store` covers.
  const uncovered = findings.filter((finding) => {
    const anchor = anchorOf(plan.code, handler, finding.publish);
    if (anchor === undefined) return true;
    const removal = removeDispatch(plan, { file, node: anchor }, finding);
    if (removal !== null) dispatches.set(anchor, removal);
    return (
      removal === null &&
      !scopes.some((scope) => contains(scope, anchor)) &&
      !stores.some(({ end }) => end <= anchor.start)
    );
  });
  const followUps = [
    ONLY_THE_RELAY,
    ...(stores.length > 0 ? [DISPATCH_STAYS] : []),
    ...testsNote(plan, handler, findings),
  ];
  // The scope of a caller, or of an inbox, stores other messages too. The innermost scope decides the stage.
  if (uncovered.length === findings.length) {
    const [store] = findOutboxCalls(handler, /^store$/).filter((node) => /\balsoSends:/.test(sourceOf(file, node)));
    if (store !== undefined)
      refuse(
        'transaction-shape',
        `The dispatch of what ${describe({ file, node: store })} returns was not found. Remove it by hand, with 'alsoSends'.`,
      );
    const isDefault = canHoldCommits(context) && supports(context.workspace, context.service, 'defaultScope');
    const planScope = isDefault ? planDefaultScope : planOneTransaction;
    const result = planScope(plan, findings, 'storeOnly');
    return result.kind === 'edits' ? { ...result, followUps: [...followUps, ...plan.verdict.notes] } : result;
  }
  if (uncovered[0] !== undefined)
    refuse(
      'several-publishes',
      `${describeSubject(plan)} stores some messages itself, but not the one at ${uncovered[0].publish.file}:${uncovered[0].publish.line}. Add its class to the handler's scope first.`,
    );
  const removed = [...dispatches.values()].flat();
  const edits = [...scopes.map((scope) => replace(file, fieldOf(scope, 'name') ?? scope, 'storeOnly')), ...removed];
  for (const node of stores)
    edits.push(replace(file, fieldOf(node, 'name') ?? node, 'storeForRelay'), ...dropAlsoSends({ file, node }));
  const unusedImport = removed.length === 0 ? null : dropImport(file, ENVELOPE, removed);
  if (unusedImport !== null) edits.push(unusedImport);
  const [bus] = [...dispatches.keys()].flatMap((node) => fieldOf(node, 'object') ?? []);
  const cleanup = bus === undefined ? [] : removeBus(plan, { file, node: bus }, removed);
  const record = recordOutboxOnly(findings, scopes.length > 0);
  return { kind: 'edits', edits: [...edits, ...cleanup], record, followUps: [...followUps, ...plan.verdict.notes] };
}

/** Whether a scope lists only messages of these findings, whose subscribers the gate has checked. */
function storesOnly({ code }: Plan, scope: Located, findings: HandlerFindings): boolean {
  const { file, node } = scope;
  if (findOutboxCalls(scope, /^publishThrough$/).length > 0) return true;
  const ownClasses = findings
    .flatMap((each) => (isThroughPort(each) ? code.generatedClass('ClientCall') : (each.publish.messageClasses ?? [])))
    .flatMap((name) => code.project.lineage(name));
  return findAll(argumentValues(node).slice(0, 1), ({ type }) => type === 'class_constant_access_expression').every(
    ({ children: [name] }) => name !== undefined && ownClasses.includes(classNameOf(file, name)),
  );
}

/** Returns the edits that remove `dispatch($envelope)`, or null if the call does not send a stored envelope. */
function removeDispatch(plan: Plan, dispatch: Located, finding: Finding): readonly Edit[] | null {
  const { file, node } = dispatch;
  const [argument, stamps] = argumentValues(node);
  if (nameOf(file, node) !== 'dispatch' || argument === undefined || finding.publish.path.length > 0) return null;
  const isStore = (each: PhpNode): boolean =>
    each.type === 'member_call_expression' && nameOf(file, each) === 'store' && !dropsEnvelope(each);
  const loop = findEnvelopeLoop(dispatch);
  const variable = loop?.children[0] ?? argument;
  const values = variable.type === 'variable_name' ? assignedValues({ file, node: variable }) : [argument];
  // The closure has a list of the same name.
  const [value, second] = values.filter((each) => !loop || enclosingFunction(each) === enclosingFunction(loop));
  if (value === undefined || second !== undefined || findAll([value], isStore).length === 0) return null;
  const statement = node.parent;
  if (statement?.type !== 'expression_statement' || statement.parent === null || !isBlock(statement.parent))
    refuse('publish-result-used', `The result of ${describe(dispatch)} is used. Remove the dispatch by hand.`);
  if (
    stamps !== undefined &&
    !/^\[\s*new [\w\\]*DispatchAfterCurrentBusStamp(?:\(\))?,?\s*\]$/.test(sourceOf(file, stamps))
  )
    refuse('publish-options', `${describe(dispatch)} adds stamps that the stored message lacks. Give them to 'store'.`);
  guardBus(plan, dispatch, finding);
  const flags = findAll([value], isStore).flatMap((store) => dropAlsoSends({ file, node: store }));
  // `dispatch($outbox->store(…))` keeps its argument.
  if (value === argument)
    return [
      ...flags,
      replace(file, { start: node.start, end: value.start }, ''),
      replace(file, { start: value.end, end: node.end }, ''),
    ];
  const unused =
    loop === undefined
      ? dropEnvelope({ file, node: value }, variable, isStore)
      : dropEnvelopes({ file, node: value }, variable);
  return [...flags, deleteStatement(file, loop ?? statement), ...unused];
}

/** Returns the `foreach ($envelopes as $envelope)` that consists of a dispatch of its variable. */
function findEnvelopeLoop({ file, node }: Located): PhpNode | undefined {
  const body = node.parent?.parent;
  const loop = body?.parent;
  if (!body || loop?.type !== 'foreach_statement' || statementsOf(body).length > 1) return undefined;
  const [list, item] = loop.children;
  const isOfItem = list?.type === 'variable_name' && sourceOf(file, item) === sourceOf(file, argumentValues(node)[0]);
  return isOfItem ? loop : undefined;
}

/** Removes the list of envelopes, if it is as the rewrite wrote it: set, filled, returned, assigned and dispatched. */
function dropEnvelopes({ file, node: value }: Located, variable: PhpNode): readonly Edit[] {
  const name = sourceOf(file, variable);
  const mentions = findAll(
    [enclosingFunction(variable) ?? variable],
    (each) => each.type === 'variable_name' && sourceOf(file, each) === name,
  );
  const [assigned, emptied, filled, returned] = mentions.map((each) => closest(each, isStatement) ?? each);
  const type = fieldOf(argumentValues(value)[0] ?? value, 'return_type');
  if (mentions.length !== 5 || !assigned || !emptied || !filled || !returned || !type) return [];
  const fill = `${name}[] = `;
  const isAsWritten =
    sourceOf(file, emptied) === `${name} = [];` &&
    sourceOf(file, filled).startsWith(fill) &&
    sourceOf(file, returned) === `return ${name};`;
  if (!isAsWritten) return [];
  return [
    replace(file, { start: assigned.start, end: value.start }, ''),
    replace(file, type, 'void'),
    deleteStatement(file, emptied),
    replace(file, { start: filled.start, end: filled.start + fill.length }, ''),
    deleteStatement(file, returned),
  ];
}

function isStatement({ type }: PhpNode): boolean {
  return type.endsWith('_statement');
}

/** Removes the argument `alsoSends` of a call of `store`. */
function dropAlsoSends({ file, node }: Located): readonly Edit[] {
  const given = argumentsOf(node);
  const at = given.findIndex((each) => /^alsoSends\s*:/.test(sourceOf(file, each)));
  const [previous, flag] = [given[at - 1], given[at]];
  if (previous === undefined || flag === undefined) return [];
  return [replace(file, { start: previous.end, end: flag.end }, '')];
}

/**
 * Refuses to remove a dispatch that does more than send: it runs a synchronous handler or middleware, or deduplicates.
 */
function guardBus({ code }: Plan, dispatch: Located, { publish }: Finding): void {
  const synchronous = publish.messageClasses?.find((name) => isAlsoSynchronous(code, name));
  if (synchronous !== undefined)
    refuse(
      'publisher-does-more',
      `${describe(dispatch)} also handles '${shortName(synchronous)}' at once, which would end. Use a 'storeOnly' scope instead of 'store'.`,
    );
  if (
    /\bnew [\w\\]*DeduplicateStamp\b/.test(sourceOf(dispatch.file, enclosingFunction(dispatch.node) ?? dispatch.node))
  )
    refuse(
      'publisher-does-more',
      `${describe(dispatch)} drops duplicates by a 'DeduplicateStamp', which 'store' ignores. Use a 'storeOnly' scope instead of 'store'.`,
    );
  if (hasOwnMiddleware(code, publish.route.client ?? code.settings.messenger.defaultBus))
    refuse(
      'publisher-does-more',
      `The bus of ${describe(dispatch)} has middleware that the stored message does not pass. Use a 'storeOnly' scope instead of 'store'.`,
    );
}

/** Removes `$envelope =` and the closure's `return`, if only the dispatch used them. */
function dropEnvelope(
  { file, node: value }: Located,
  variable: PhpNode,
  isStore: (node: PhpNode) => boolean,
): readonly Edit[] {
  const assignment = value.parent;
  const fn = enclosingFunction(variable);
  const mentions = findAll(
    fn === undefined ? [] : [fn],
    (each) => each.type === 'variable_name' && sourceOf(file, each) === sourceOf(file, variable),
  );
  // The two mentions are the assignment and the dispatch.
  if (assignment?.parent?.type !== 'expression_statement' || mentions.length !== 2) return [];
  const unassigned = replace(file, { start: assignment.start, end: value.start }, '');
  const [closure] = argumentValues(value);
  const body = closure?.type === 'anonymous_function' ? fieldOf(closure, 'body') : undefined;
  const [onlyReturn, more] = findOwn(body === undefined ? [] : [body], ({ type }) => type === 'return_statement');
  const [store] = onlyReturn?.children ?? [];
  if (closure === undefined || onlyReturn === undefined || store === undefined) return [unassigned];
  if (more !== undefined) return [unassigned];
  if (!isStore(store) || body?.children.at(-1) !== onlyReturn) return [unassigned];
  const type = fieldOf(closure, 'return_type');
  const line = lineStart(file.text, onlyReturn.start);
  const startsOwnLine = startsLine(file.text, onlyReturn.start);
  // The blank line above the `return` goes with it.
  const blank = startsOwnLine ? (/\n(\r?\n)$/.exec(file.text.slice(0, line))?.[1] ?? '') : '';
  return [
    unassigned,
    ...(type === undefined ? [] : [replace(file, type, 'void')]),
    replace(file, { start: line - blank.length, end: line }, ''),
    replace(file, { start: onlyReturn.start, end: store.start }, ''),
  ];
}

/** Returns a note that lists the tests which may expect the send, or no note if there are none. */
function testsNote({ code: { project } }: Plan, handler: Located, findings: HandlerFindings): readonly string[] {
  const owner = shortName(classAround(handler)?.name ?? '');
  const messages = findings.flatMap(({ publish }) => publish.messageClasses ?? []).map(shortName);
  const files = [...new Set(messages.flatMap(project.filesMentioning))].filter((path) => {
    const text = project.file(path)?.text ?? '';
    return (
      isTestFile(path) &&
      ((text.includes(owner) && !/[,:]\s*new [\w\\]*InMemoryOutbox\(/.test(text)) ||
        /\b(?:getSent|InMemoryTransport|InteractsWithMessenger)\b/.test(text))
    );
  });
  if (files.length === 0) return [];
  return [`These tests may expect the message to be sent at once: ${files.join(', ')}.`];
}
