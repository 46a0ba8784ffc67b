/**
 * Tells whether the result of a read decides what the code does, as opposed to what its message says:
 *
 *     $left = $letters->findOneBy(['mailing' => $id, 'state' => 'sent']);
 *     if (null !== $left) { return; }                   // decides
 *     $bus->dispatch(new Stopped($owner?->name ?? '')); // does not
 *
 * The result is followed through variables, helpers and operators, up to the tests and loops that it reaches.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { isJump } from '../source/flow.js';
import {
  argumentValues,
  closest,
  contains,
  enclosingFunction,
  findAll,
  findOwn,
  isCall,
  isClosure,
  isLoop,
  nameOf,
  ofType,
  parameterNames,
} from '../source/nodes.js';
import { levelsOf, type Level, type TraceFrame, type TraceStep } from './steps.js';

/** A value that comes from the read: the `whole` result, a `part` of it, whether it was `found` or is `missing`, or any other `verdict`. */
interface Use extends Level {
  readonly meaning: 'whole' | 'part' | 'found' | 'missing' | 'verdict';
}

/** Where a value goes next, or what it ends in. `required`: the code fails without it. `answer`: the handler returns a verdict. */
type Next = Use | 'decision' | 'required' | 'message' | 'answer';

type Steps = readonly TraceStep[];

const MAX_USES = 2_000;

const isTest = ofType('if_statement', 'else_if_clause', 'switch_statement', 'match_expression');
const isAssignment = ofType('assignment_expression', 'augmented_assignment_expression');
const isVariable = ofType('variable_name', 'member_access_expression');

/** The steps that do more than compute and read, by each run of a function that leads to them. */
const actionsByFrame = oncePerObject((steps: Steps) => {
  const actions = steps.filter(({ kind }) =>
    /^(?:flush|statement|change|publish|external|lock|throw|exit)$/.test(kind),
  );
  const ways = actions.flatMap((step) =>
    levelsOf(step).map((level, depth, all) => ({ step, level, callee: all[depth + 1]?.frame })),
  );
  return Map.groupBy(ways, ({ level }) => level.frame);
});

const stepsByNode = oncePerObject((steps: Steps) => Map.groupBy(steps, ({ node }) => node));

const variablesIn = oncePerObject((node: PhpNode) => findAll([node], isVariable));

/** `isLookUp`: the read fetches one row by its key. Code that fails without that row does not expect others to be writing it. */
export function decidesSomething(steps: Steps, read: TraceStep, isLookUp: boolean): boolean {
  const [refreshed] = nameOf(read.file, read.node) === 'refresh' ? argumentValues(read.node) : [];
  const start: Use = { frame: read.frame, file: read.file, node: read.node, meaning: 'whole' };
  // The loop also visits the uses that it adds.
  const uses = refreshed === undefined ? [start] : [...listRefreshed(start, refreshed)];
  const seen = new Map<PhpNode, Set<Use['meaning']>>();
  const ends = new Set<Next>();
  for (const use of uses) {
    const meanings = seen.getOrInsertComputed(use.node, () => new Set());
    if (meanings.has(use.meaning)) continue;
    meanings.add(use.meaning);
    if (seen.size > MAX_USES) return true;
    for (const next of listNext(steps, use)) {
      if (next === 'decision') return true;
      if (typeof next === 'string') ends.add(next);
      else uses.push(next);
    }
  }
  return (ends.has('required') && !isLookUp) || (ends.has('answer') && !ends.has('message'));
}

/** `refresh($mailing)` leaves its result in that entity, which may be a caller's. */
function listRefreshed(use: Use, entity: PhpNode): readonly Use[] {
  const { file, frame } = use;
  const position = parameterNames({ file, node: frame.fn }).indexOf(sourceOf(file, entity));
  const given = frame.caller === null ? undefined : argumentValues(frame.caller.node)[position];
  const inCaller = frame.caller && given ? listRefreshed({ ...use, ...frame.caller }, given) : [];
  return [...listReaders(use, entity), ...inCaller];
}

function listNext(steps: Steps, use: Use): readonly Next[] {
  const { file, node, meaning } = use;
  const { parent } = node;
  if (parent === null) return [];
  const toParent = (now: Use['meaning']): Use => ({ ...use, node: parent, meaning: now });
  if (parent.type === 'parenthesized_expression') return [toParent(meaning)];
  if (isAssignment(parent)) {
    const target = fieldOf(parent, 'left');
    return target === undefined || target === node ? [] : [...listReaders(use, target), toParent(meaning)];
  }
  if (parent.type === 'return_statement' || parent.type === 'arrow_function') return listReturns(use);
  if (isTest(parent))
    return listTest(steps, use, parent.type === 'else_if_clause' ? (parent.parent ?? parent) : parent);
  if (parent.type === 'match_condition_list')
    return listTest(steps, use, closest(parent, ofType('match_expression')) ?? parent);
  if (isLoop(parent)) {
    const item = parent.type === 'foreach_statement' ? parent.children[1] : undefined;
    return [...listTest(steps, toPart(use), parent), ...(item && item !== node ? listReaders(toPart(use), item) : [])];
  }
  if (parent.type === 'conditional_expression')
    return parent.children[0] === node ? listTest(steps, use, parent) : [toParent(meaning)];
  if (parent.type === 'unary_op_expression') return [toParent(toTested(meaning, true))];
  if (parent.type === 'binary_expression') {
    const [left = node, right = node] = [fieldOf(parent, 'left'), fieldOf(parent, 'right')];
    const operator = file.text.slice(left.end, right.start).trim();
    if (/^(?:&&|\|\||\?\?|and|or)$/i.test(operator))
      return [
        ...(left === node ? listActions(steps, /&&|and/i.test(operator) ? use : negate(use), [right]) : []),
        toParent(meaning),
      ];
    if (!/^(?:[=!]==?|[<>]=?|<>|instanceof)$/i.test(operator)) return [toPart(toParent(meaning))];
    const isExistence =
      operator === 'instanceof' || /^(?:null|false)$/i.test(sourceOf(file, left === node ? right : left));
    return [toParent(isExistence ? toTested(meaning, operator.startsWith('=')) : 'verdict')];
  }
  const call = parent.type === 'argument' ? parent.parent?.parent : parent;
  if (call != null && isCall(call)) return listCall(steps, use, call);
  return parent.type.endsWith('_statement') ? [] : [toPart(toParent(meaning))];
}

function toPart(use: Use): Use {
  return { ...use, meaning: use.meaning === 'whole' || use.meaning === 'part' ? 'part' : 'verdict' };
}

/** Returns the meaning of a test that is true for a value, or with `isNegated` for its absence. */
function toTested(meaning: Use['meaning'], isNegated: boolean): Use['meaning'] {
  if (meaning === 'part' || meaning === 'verdict') return 'verdict';
  return (meaning === 'missing') === isNegated ? 'found' : 'missing';
}

function negate(use: Use): Use {
  return { ...use, meaning: toTested(use.meaning, true) };
}

/** Returns the later mentions of what is assigned to: a variable, a property, an array's item or a list of them. */
function listReaders(use: Use, target: PhpNode): readonly Use[] {
  const { file, frame } = use;
  const isOwnProperty = (node: PhpNode): boolean => /^\$this\s*->\s*\w+$/.test(sourceOf(file, node));
  const roots = findAll([target], (each) => each.type === 'variable_name' || isOwnProperty(each), isOwnProperty);
  const names = new Set(roots.map((each) => sourceOf(file, each)));
  const isWhole = roots[0] === target;
  const loop = closest(use.node, isLoop);
  const from = loop !== undefined && contains(frame.fn, loop) ? loop.start : use.node.start;
  return variablesIn(frame.fn)
    .filter((each) => each.start >= from && names.has(sourceOf(file, each)) && !contains(target, each))
    .map((node) => ({ ...(isWhole ? use : toPart(use)), node }));
}

function listReturns(use: Use): readonly Next[] {
  const fn = enclosingFunction(use.node);
  if (fn !== undefined && fn !== use.frame.fn && isClosure(fn)) return [{ ...use, node: fn }];
  if (use.frame.caller !== null) return [{ ...use, ...use.frame.caller }];
  return use.meaning === 'whole' || use.meaning === 'part' ? [] : ['answer'];
}

/** Follows a value that chooses the branches of `test`, or the rounds of a loop. */
function listTest(steps: Steps, use: Use, test: PhpNode): readonly Next[] {
  const branches = test.children.filter((each) => !contains(each, use.node) || each.type.endsWith('_clause'));
  const verdict: Use = { ...use, meaning: 'verdict' };
  const exits = findOwn(branches, (each) => each.type === 'return_statement' || isJump(each));
  const returns = exits.filter(({ type }) => type === 'return_statement');
  const skipsAction = (exit: PhpNode): boolean => {
    const left = returns.includes(exit) ? enclosingFunction(exit) : closest(exit, isLoop);
    return left !== undefined && findActions(steps, { ...use, node: left }, exit.end).length > 0;
  };
  if (exits.some(skipsAction)) return ['decision'];
  // As in `$found ?: throw …`.
  const isFallback = test.type === 'conditional_expression' && branches.length === 1;
  return [
    ...listActions(steps, isFallback ? negate(use) : use, branches),
    ...returns.slice(0, 1).flatMap((node) => listReturns({ ...verdict, node })),
    ...findOwn(branches, isAssignment).flatMap((each) => listReaders(verdict, fieldOf(each, 'left') ?? each)),
    ...(test.type.endsWith('_expression') ? [{ ...verdict, node: test }] : []),
  ];
}

/** Judges the code that runs if a value is true. */
function listActions(steps: Steps, use: Use, branches: readonly PhpNode[]): readonly Next[] {
  const actions = branches.flatMap((node) => findActions(steps, { ...use, node }));
  if (actions.length === 0) return [];
  const isRequired = use.meaning === 'missing' && actions.every(({ kind }) => kind === 'throw');
  return [isRequired ? 'required' : 'decision'];
}

/** Returns the steps below a node that do more than compute and read, from an offset on. */
function findActions(steps: Steps, place: Level, from = 0): Steps {
  return (actionsByFrame(steps).get(place.frame) ?? [])
    .filter(({ level }) => level.node.start >= from && contains(place.node, level.node))
    .map(({ step }) => step);
}

/** Follows a value that is an argument of a call, or its receiver. */
function listCall(steps: Steps, use: Use, call: PhpNode): readonly Next[] {
  const { file, frame, node, meaning } = use;
  const name = nameOf(file, call);
  const result: Use = { ...toPart(use), node: call };
  if (call.type === 'object_creation_expression') return [result];
  const own = (stepsByNode(steps).get(call) ?? []).filter((step) => step.frame === frame).map(({ kind }) => kind);
  if (own.includes('publish')) return ['message'];
  if (own.includes('statement')) return result.meaning === 'verdict' ? ['decision'] : [];
  if (/^(?:empty|isset|is_null)$/.test(name)) return [{ ...result, meaning: toTested(meaning, name !== 'isset') }];
  if (/^(?:\\?assert\(|Assert(?:ion)?::)/.test(sourceOf(file, call)))
    return [toTested(meaning, true) === 'missing' ? 'required' : 'decision'];
  const callbacks = argumentValues(call).filter((each) => isClosure(each) && each !== node);
  const actions = findActions(steps, result);
  const isStatement = call.parent?.type === 'expression_statement';
  // A getter or a converter that may throw only checks what goes into the message.
  const callees = isStatement || actions.some(({ kind }) => kind !== 'throw') ? listCallees(steps, result) : [];
  const position = argumentValues(call).indexOf(node);
  return [
    ...listActions(steps, result, callbacks),
    ...callees.flatMap((callee) => {
      const given = position < 0 ? '$this' : parameterNames({ file: callee.file, node: callee.fn })[position];
      return callee.statements
        .flatMap(variablesIn)
        .filter((each) => sourceOf(callee.file, each) === given)
        .map((each) => ({ frame: callee, file: callee.file, node: each, meaning }));
    }),
    /^(?:in_array|array_any|array_all|isEmpty|exists|forAll|contains|(?:is|has|can)[A-Z]\w*)$/.test(name)
      ? { ...result, meaning: 'verdict' }
      : result,
  ];
}

/** Returns the runs of functions that a call begins on the way to an action. */
function listCallees(steps: Steps, call: Level): readonly TraceFrame[] {
  const ways = (actionsByFrame(steps).get(call.frame) ?? []).filter(({ level }) => level.node === call.node);
  return [...new Set(ways.flatMap(({ callee }) => callee ?? []))];
}
