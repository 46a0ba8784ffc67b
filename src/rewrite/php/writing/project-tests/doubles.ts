/**
 * Edits the tests that build a rewritten class, so that they still run. `new OrderService($em)` becomes
 * `new OrderService($em, new InMemoryOutbox())`, or is followed by a setter call if the class got a setter.
 */
import type { Edit } from '../../../../core/edit.js';
import { nameScopeAt } from '../../../../frontends/php/names.js';
import { sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { testsQuestion } from '../../../engine/questions/calls.js';
import { ask, type Plan } from '../../rules/plan-state.js';
import { isBlock } from '../../reading/source/flow.js';
import { Imports } from '../../reading/source/imports.js';
import { indentAt, insert, replace, withComments } from '../../reading/source/layout.js';
import { insertItems, isSpread, keyOf } from '../../reading/source/lists.js';
import { requiredCount, setterName } from '../../reading/source/members.js';
import { ancestorsOf, describe, findAll, nameOf, parametersOf, type Located } from '../../reading/source/nodes.js';
import { listOf, targetOf, type Construction } from './constructions.js';

/** What a class gets, and how. */
export interface Injection {
  /** The in-memory class for each new property. */
  readonly doubles: ReadonlyMap<string, string>;
  readonly constructor: PhpNode | undefined;
  readonly isBySetter: boolean;
}

/** Property names, each with the expression that a test passes. */
type Values = readonly (readonly [name: string, value: string])[];

/**
 * Returns the edits that give each hand-built instance its in-memory services. Asks about those that it cannot edit.
 */
export function passDoubles(plan: Plan, sites: readonly Construction[], injection: Injection): readonly Edit[] {
  const imports = new Map<string, Imports>();
  const uneditable: Construction[] = [];
  const edits = sites.flatMap((site, index) => {
    const { file, node } = site;
    const editWith = (nameFor: (type: string) => string): readonly Edit[] | null => {
      const values = [...injection.doubles].map(([name, type]) => [name, `new ${nameFor(type)}()`] as const);
      const rank = sites.slice(0, index).filter((each) => each.file === file).length;
      return injection.isBySetter ? callSetters(site, values, rank) : addArguments(site, values, injection.constructor);
    };
    // A first try without imports, so that a file which stays as it is gets none.
    const tried = editWith((type) => type);
    if (tried === null) uneditable.push(site);
    if (tried === null || tried.length === 0) return [];
    const own = imports.getOrInsertComputed(
      `${file.path}:${nameScopeAt(file, node.start).start}`,
      () => new Imports(file, node.start),
    );
    return editWith((type) => own.nameFor(type)) ?? [];
  });
  if (uneditable.length > 0)
    askAboutTests(
      plan,
      uneditable,
      `It needs a '${[...injection.doubles.values()].join("' and a '")}', which cannot be added there.`,
    );
  return [...[...imports.values()].flatMap((each) => each.edits()), ...edits];
}

/** Returns the name of the generated in-memory class for `OutboxInterface` or `InboxInterface`. */
export function doubleOf(type: string): string {
  return `Testing/InMemory${shortName(type).replace(/Interface$/, '')}`;
}

export function askAboutTests(plan: Plan, sites: readonly Located[], why: string): void {
  ask(plan, ['tests'], testsQuestion(sites.slice(0, 3).map(describe).join(', '), why));
}

/** Passes the doubles after the required arguments. Returns null if the construction cannot be edited. */
function addArguments(site: Construction, values: Values, constructor: PhpNode | undefined): readonly Edit[] | null {
  const { file, node, given } = site;
  const plain = values.map(([, value]) => value);
  // A subclass passes the arguments, and is edited by itself.
  if (given === 'indirect') return [];
  if (given === 'unknown') return null;
  if (given === 'none') {
    const head = /^new\s+(?:readonly\s+)?class\b/.exec(sourceOf(file, node))?.[0];
    const offset = head === undefined ? node.end : node.start + head.length;
    return [insert(file, offset, `(${plain.join(', ')})`)];
  }
  const index = constructor === undefined ? 0 : requiredCount(constructor);
  const isLast = constructor === undefined || index === parametersOf(constructor).length;
  const keyed = values.map(([name, value]) => `'${name}' => ${value}`);
  const list = listOf(site);
  if (list === null) {
    if (!isLast) return null;
    return [insert(file, given.start, 'array_merge('), insert(file, given.end, `, [${keyed.join(', ')}])`)];
  }
  const items = given.children.map((each) => ({ file, node: each }));
  const earlier = items.slice(0, index);
  const isCall = given.type === 'arguments';
  if (!earlier.some((each) => isSpread(each) || keyOf(each) !== null)) return insertItems(list, index, plain);
  // An array of unknown length may also fill the optional parameters, which have moved.
  if (earlier.some(isSpread) && !isLast) return null;
  if (!isCall) return insertItems(list, items.length, keyed);
  // PHP 8.0 takes no named argument after an unpacked one.
  const isNamed = items.some((each) => keyOf(each) !== null);
  const added = isNamed ? values.map(([name, value]) => `${name}: ${value}`) : [`...[${keyed.join(', ')}]`];
  return insertItems(list, items.length, added);
}

/** Code below these nodes runs later, or not always, so it cannot move into a statement before them. */
const CONDITIONAL = /^(?:arrow_function|(?:conditional|binary|match|augmented_assignment)_expression)$/;

/**
 * Calls the setters on the new object, which first gets a variable if it has none. Returns null if the construction
 * cannot be edited. `rank` counts the earlier ones in its file, to give that variable a unique name.
 */
function callSetters(site: Construction, values: Values, rank: number): readonly Edit[] | null {
  const { file, node } = site;
  // The setter is called where the subclass is created.
  if (!site.isObject) return nameOf(file, node) === '__construct' ? [] : null;
  const statement = ancestorsOf(node).find(({ type }) => type.endsWith('_statement'));
  if (statement?.parent == null) return null;
  if (!isBlock(statement.parent)) return null;
  if (!/^(?:expression|return)_/.test(statement.type)) return null;
  const gap = `\n${indentAt(file.text, statement.start)}`;
  const callsOn = (object: string): string =>
    values.map(([name, value]) => `${gap}${object}->${setterName(name)}(${value});`).join('');
  const target = targetOf(site);
  if (target !== null) return [insert(file, withComments(file, statement).end, callsOn(target))];
  const isAfterAssignment =
    findAll([statement], ({ type, end }) => type === 'assignment_expression' && end <= node.start).length > 0;
  if (isAfterAssignment || ancestorsOf(node, statement).some(({ type }) => CONDITIONAL.test(type))) return null;
  let variable = rank === 0 ? '$subject' : `$subject${rank + 1}`;
  while (file.text.includes(variable)) variable += 'UnderTest';
  const creation = node.parent?.type === 'parenthesized_expression' ? node.parent : node;
  return [
    insert(file, statement.start, `${variable} = ${sourceOf(file, node)};${callsOn(variable)}${gap}`),
    replace(file, creation, variable),
  ];
}
