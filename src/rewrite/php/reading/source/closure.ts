/**
 * Moves a region into a closure: `function () use ($order) { … }`. A PHP closure sees only the variables that its `use`
 * lists, and gets copies unless they have a `&`. This file checks that the statements can move, works out how each
 * variable goes in and comes out, and writes the edits.
 */
import type { Edit } from '../../../../core/edit.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import type { Range } from '../../../../ir/facts.js';
import type { Verdict } from '../../../engine/verdict.js';
import { isTail, leavesFunction, outcomesOf } from './flow.js';
import { indentableLines, indentAt, indentUnit, insert, replace, startsLine, withComments } from './layout.js';
import { ancestorsOf, bodyOf, contains, describe, findAll, findOwn, isLoop, nameOf } from './nodes.js';
import type { Region } from './region.js';
import { isCompact, mentionsIn, Variable, type TakesReference } from './variables.js';

/** How the closure around a region gets and hands back its variables. */
export interface Captures {
  /** The entries of its `use`. */
  readonly uses: readonly string[];
  /** The one variable that it returns, or null. */
  readonly result: string | null;
}

/** Refuses a region that would mean something else inside a closure. */
export function checkMovable({ file, fn, statements, returns }: Region, verdict: Verdict): void {
  const refuse = (node: PhpNode, why: string): void =>
    verdict.refuse('closure-unsafe', `${describe({ file, node })} ${why}`);
  const isFunctionCall = (node: PhpNode, names: RegExp): boolean =>
    node.type === 'function_call_expression' && names.test(nameOf(file, node));
  const isInterpolatedName = (node: PhpNode): boolean =>
    /^(?:encapsed_string|heredoc_body)$/.test(node.parent?.type ?? '') && /^\$\{\w+[[}]/.test(sourceOf(file, node));
  // Code that reaches variables or statements in a way that cannot be followed, such as `$$name` or `extract()`.
  const isOpaque = (node: PhpNode): boolean =>
    /^(?:(?:include|require)(?:_once)?_expression|goto_statement)$/.test(node.type) ||
    (node.type === 'dynamic_variable_name' && !isInterpolatedName(node)) ||
    (isFunctionCall(node, /^(?:compact|extract|get_defined_vars|eval)$/i) && !isCompact(file, node));
  const isOwnScope = ({ type }: PhpNode): boolean => type === 'anonymous_function' || type === 'declaration_list';
  for (const node of findAll(bodyOf(fn), isOpaque, isOwnScope))
    refuse(node, 'hides which variables or statements the function uses, so no closure can be cut from it.');
  // Code whose meaning depends on the function that it is in.
  const isTied = (node: PhpNode): boolean =>
    /^(?:function_static_declaration|text_interpolation)$/.test(node.type) ||
    (node.type === 'name' && /^__(?:FUNCTION|METHOD)__$/i.test(sourceOf(file, node))) ||
    isFunctionCall(node, /^func_(?:get_args?|num_args)$/i);
  for (const node of findOwn(statements, isTied))
    refuse(node, 'would mean something else inside a closure. Move it before the write.');
  for (const node of findOwn(statements, ({ type }) => type === 'yield_expression'))
    verdict.refuse('generator', `${describe({ file, node })} would hand control to the caller inside the transaction.`);
  if (returns && childOfType(fn, 'reference_modifier') !== undefined)
    refuse(fn, 'returns a reference, which would not survive the closure.');
}

/**
 * Decides how each variable of a region crosses into its closure. With `mayReturn`, one may come back as its result.
 */
export function planCaptures(
  region: Region,
  { takesReference, mayReturn }: { readonly takesReference: TakesReference; readonly mayReturn: boolean },
  verdict: Verdict,
): Captures {
  const { file, fn } = region;
  const mentions = mentionsIn(file, fn, takesReference);
  const byName = Map.groupBy(mentions, ({ name }) => name);
  const names = new Set(mentions.filter(({ node }) => contains(region, node)).map(({ name }) => name));
  const crossings = [...names].map((name) =>
    crossingOf(region, new Variable(file, fn, name, byName.get(name) ?? []), verdict),
  );
  const outputs = crossings.filter(({ isOutput }) => isOutput);
  const [only] = outputs;
  const result = mayReturn && outputs.length === 1 && only?.canBeResult === true ? only : null;
  const uses = crossings.flatMap((each) => {
    const isReference = (each.isOutput && each !== result) || each.input === 'reference';
    if (isReference) return `&${each.name}`;
    if (each.input !== 'value') return [];
    return each.name;
  });
  return { uses, result: result?.name ?? null };
}

/** How one variable passes into and out of the closure. */
interface Crossing {
  readonly name: string;
  /** How the closure gets the value from before it. A variable that may be undefined can only be bound by reference. */
  readonly input: 'none' | 'value' | 'reference';
  /** Whether other code may see what the closure does to it. */
  readonly isOutput: boolean;
  /** Whether the closure can return it, as in `$order = $outbox->dualPublish(…)`, and so needs no reference. */
  readonly canBeResult: boolean;
}

/** Works out a variable's crossing from its mentions before, inside and after the region. */
function crossingOf(region: Region, variable: Variable, verdict: Verdict): Crossing {
  const { file, fn, statements } = region;
  const { name, mentions } = variable;
  const first = statements[0] ?? fn;
  const around = ancestorsOf(first, fn);
  const loop = around.findLast(isLoop);
  const inside = mentions.filter(({ node }) => contains(region, node));
  const outside = mentions.filter((each) => !inside.includes(each));
  const isAliased = variable.isAliasedOutside(region);
  // The region may use the value that the variable had before it.
  const needsOldValue = inside.some(({ access, node }) => access !== 'assign' && !variable.isSetAt(node, region));
  // It may have such a value: it is a parameter, or is mentioned earlier or in a loop around the region.
  const mayExist =
    variable.declaration !== undefined ||
    mentions.some(({ node }) => node.start < region.start || (loop !== undefined && contains(loop, node)));
  const isSetEachRound = isSetInRound(variable, first, around.find(isLoop));
  // Through a reference, even a later assignment reaches what the closure has left behind.
  const isTied = inside.some(({ access }) => access === 'alias' || access === 'rebind');
  const readers = outside
    .filter(({ node }) => node.start >= region.end || (loop !== undefined && contains(loop, node)))
    .filter(({ node, access }) => isTied || (access !== 'assign' && !isReassignedBefore(region, variable, node)))
    .map(({ node }) => node);
  const isSeenLater = isAliased || (loop !== undefined && needsOldValue && !isSetEachRound) || readers.length > 0;
  const isOutput = isSeenLater && inside.some(({ access }) => access !== 'read');
  const rebound = inside.find(({ access }) => access === 'rebind');
  if (isOutput && rebound !== undefined)
    verdict.refuse(
      'closure-unsafe',
      `${describe({ file, node: rebound.node.parent ?? rebound.node })} unsets or rebinds '${name}', which code outside the transaction uses too. Move it after the publish.`,
    );
  const binding = !isAliased && variable.isSetAt(first) ? 'value' : 'reference';
  return {
    name,
    input: needsOldValue && mayExist ? binding : 'none',
    isOutput,
    canBeResult:
      !isAliased &&
      !region.returns &&
      region.continues.length === 0 &&
      !around.some((node) => node.type === 'try_statement' && isReadAfterError(node, readers, loop !== undefined)) &&
      inside.every(({ access }) => access !== 'alias') &&
      !needsOldValue &&
      statements.some((each) => variable.isAssignedBy(each)),
  };
}

/** Whether a variable is assigned again on every way from a region to a later mention, or to one in the next round. */
function isReassignedBefore(region: Region, variable: Variable, mention: PhpNode): boolean {
  if (mention.start >= region.end) return variable.isSetAt(mention, { start: region.end, end: region.fn.end });
  const loop = ancestorsOf(mention, region.fn).find((node) => isLoop(node) && contains(node, region));
  return isSetInRound(variable, mention, loop);
}

/** Whether each round of a loop assigns a variable before a node runs. */
function isSetInRound(variable: Variable, node: PhpNode, loop: PhpNode | undefined): boolean {
  // The first part of a `for` runs only once.
  const round = loop?.type === 'for_statement' ? fieldOf(loop, 'body') : loop;
  return round !== undefined && variable.isSetAt(node, round);
}

/** Whether one of some mentions may run after an error in a `try`, when the closure has not returned its result. */
function isReadAfterError(statement: PhpNode, mentions: readonly PhpNode[], isInLoop: boolean): boolean {
  const [body = statement, ...catches] = outcomesOf(statement);
  const goesOn = !catches.every(leavesFunction);
  return mentions.some((node) => (contains(body, node) ? goesOn && isInLoop : goesOn || contains(statement, node)));
}

/** A call that takes the closure: its text before and after it. */
export interface Wrapper {
  readonly open: string;
  readonly close: string;
}

/** Returns text such as `function () use ($order): void {`. An empty `returnType` is left out. */
export function closureHead(uses: readonly string[], returnType: string): string {
  const use = uses.length === 0 ? '' : ` use (${uses.join(', ')})`;
  const type = returnType === '' ? '' : `: ${returnType}`;
  return `function ()${use}${type} {`;
}

/** Returns the edits that move a region into a closure. Each further wrapper nests in the one before it. */
export function wrapRegion(region: Region, { uses, result }: Captures, wrappers: readonly Wrapper[]): readonly Edit[] {
  const { file, fn, statements } = region;
  const valuedReturns = findOwn(statements, ({ type, children }) => type === 'return_statement' && children.length > 0);
  const isValued = valuedReturns.length > 0 || result !== null;
  const declared = sourceOf(file, fieldOf(fn, 'return_type'));
  const returned = findReturnOf(region, result);
  const assigned = findLastAssignment(region, result);
  // The function's return type says nothing about a variable that the closure hands back.
  const valueType = result === null ? declared : '';
  const head = closureHead(uses, isValued ? valueType : 'void');
  // What precedes the call of a wrapper: `$result = `, `return `, or nothing.
  const lead = (depth: number): string => {
    if (!isValued) return '';
    return depth === 0 && result !== null && returned === null ? `${result} = ` : 'return ';
  };
  const mustReturn = region.returns && !isValued && !isTail(statements.at(-1) ?? fn, fn);
  const lastLines = result === null || assigned !== null ? [] : ['', `return ${result};`];
  const followingLines = mustReturn ? ['', 'return;'] : [];
  return [
    ...surround(
      region,
      wrappers.map(({ open }, depth) => `${lead(depth)}${open}${head}`),
      lastLines,
      wrappers.map(({ close }) => `}${close};`),
      followingLines,
    ),
    ...region.continues.map((node) => replace(file, { start: node.start, end: node.end }, 'return;')),
    ...(assigned === null ? [] : [replace(file, assigned, 'return ')]),
    ...(returned === null ? [] : [replace(file, returned, '')]),
  ];
}

/** Finds a `return $result;` directly after the region, with the space before it. The call can be returned instead. */
function findReturnOf(region: Region, result: string | null): Range | null {
  const { file, fn, statements } = region;
  const block = statements[0]?.parent;
  const next = block?.children.find(({ start }) => start >= region.end);
  if (result === null || next === undefined || childOfType(fn, 'reference_modifier') !== undefined) return null;
  const range = { start: withComments(file, region).end, end: withComments(file, next).end };
  if (sourceOf(file, range).trim() !== `return ${result};`) return null;
  return range;
}

/** Finds the `$result = ` with which the region's last statement begins. Its value can be returned instead. */
function findLastAssignment({ file, statements }: Region, result: string | null): Range | null {
  const last = statements.at(-1);
  const assignment = last?.type === 'expression_statement' ? last.children[0] : undefined;
  const value = assignment?.type === 'assignment_expression' ? fieldOf(assignment, 'right') : undefined;
  if (result === null || assignment === undefined || value === undefined) return null;
  const range = { start: assignment.start, end: value.start };
  if (sourceOf(file, range) !== `${result} = `) return null;
  return range;
}

/**
 * Puts lines around a region, and indents it by one level for each `opening` line. `last` goes at the end of the
 * innermost block, `closing[n]` closes `opening[n]`, and `following` comes after all of them.
 */
export function surround(
  region: Region,
  opening: readonly string[],
  last: readonly string[],
  closing: readonly string[],
  following: readonly string[],
): readonly Edit[] {
  const { file } = region;
  if (!startsLine(file.text, region.start)) {
    const tail = [...last, ...closing.toReversed(), ...following].filter(Boolean).join(' ');
    return [insert(file, region.start, `${opening.join(' ')} `), insert(file, region.end, ` ${tail}`)];
  }
  const range = withComments(file, region);
  const unit = indentUnit(file);
  const indent = (depth: number): string => indentAt(file.text, region.start) + unit.repeat(depth);
  const line = (text: string, depth: number): string => (text === '' ? '\n' : `\n${indent(depth)}${text}`);
  const tail = [
    ...last.map((text) => line(text, opening.length)),
    ...closing.map(line).reverse(),
    ...following.map((text) => line(text, 0)),
  ];
  return [
    insert(file, range.start, opening.map((text, depth) => `${text}\n${indent(depth + 1)}`).join('')),
    ...indentableLines(file, range)
      .filter((offset) => !region.continues.some(({ start, end }) => start < offset && offset < end))
      .map((offset) => insert(file, offset, unit.repeat(opening.length))),
    insert(file, range.end, tail.join('')),
  ];
}
