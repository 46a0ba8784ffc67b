/** The last stage of a patch that dispatches the envelope which `store` returns: removes that dispatch and its variables. */
import type { Edit } from '../../../core/edit.js';
import type { Finding } from '../../../core/finding.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { refuse } from '../../engine/refusal.js';
import { isBlock, statementsOf } from '../reading/source/flow.js';
import { deleteStatement, lineStart, replace, startsLine } from '../reading/source/layout.js';
import {
  argumentValues,
  closest,
  describe,
  enclosingFunction,
  findAll,
  findOwn,
  nameOf,
  type Located,
} from '../reading/source/nodes.js';
import { hasOwnMiddleware, isAlsoSynchronous } from '../reading/trace/routing.js';
import { dropsEnvelope } from '../reading/trace/store-calls.js';
import { assignedValues } from '../reading/trace/types.js';
import type { Plan } from '../rules/plan-state.js';
import { dropAlsoSends } from '../writing/edits/also-sends.js';

/** Returns the edits that remove `dispatch($envelope)`, or null if the call does not send a stored envelope. */
export function removeDispatch(plan: Plan, dispatch: Located, finding: Finding): readonly Edit[] | null {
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
