/** Compares the conditions of a `store` with those that its publish had in the last commit, before the patch. */
import { ts } from '../../../../core/typescript.js';
import { callsIn, isFunctionNode, isInside, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { parse } from '../../../../editing/edits.js';
import { isEventCall } from '../../reading/code/event-syntax.js';
import { describe, fileOf } from '../../reading/code/steps.js';
import { describeCondition, listConditions, listMissing, type Condition } from './conditions.js';
import { findStoredCall, toFault, type PatchFault, type WrittenEvent } from './written-event.js';

const IF_INTENDED = 'If that is intended, make that change in a commit of its own.';

export function findChangedConditions(event: WrittenEvent): readonly PatchFault[] {
  const { code, call, findings, stores, sends } = event;
  const text = code.context.readCommitted?.(fileOf(call)) ?? null;
  if (text === null) return [];
  const all = callsIn(parse(fileOf(call), text)).filter((each) => nameOwners(each) === nameOwners(call));
  if (all.some(isEventCall)) return [];
  const publishes = [
    ...new Set(findings.flatMap((each) => code.callAt(findStoredCall(call, each) ?? each.publish.span) ?? [])),
  ];
  return publishes.flatMap((publish) => {
    const store = stores.find((each) => isInside(publish, each));
    const earlier = findEarlier(all, publish).map(listConditions);
    if (store === undefined || earlier.length === 0) return [];
    const now = listConditions(publish);
    const ofSends = sends.flatMap(listConditions);
    const [lost = []] = earlier
      .map((each) => listMissing(each, [...now, ...ofSends]))
      .toSorted((a, b) => a.length - b.length);
    const isAlone = stores.length === 1 && sends.every((each) => each.arguments.length === 0);
    const added =
      isAlone && lost.length === 0 ? listMissing(now, earlier.flat()).filter(({ exit }) => exit === null) : [];
    const toLost = (each: Condition): PatchFault =>
      toFault(
        'conditional-publish',
        store,
        `In the last commit, ${describe(publish)} ran only ${describeCondition(each)}. Its 'store' lacks that condition.`,
        `Put it around 'store'. ${IF_INTENDED}`,
      );
    const toAdded = (each: Condition): PatchFault =>
      toFault(
        'conditional-publish',
        store,
        `${describe(publish)} now runs only ${describeCondition(each)}. In the last commit, other runs published too.`,
        `Give those a 'store' as well, or pass the publisher to 'send' too. ${IF_INTENDED}`,
      );
    return [...lost.map(toLost), ...added.map(toAdded)];
  });
}

/** Names the outermost function around a node, with its class. */
function nameOwners(node: ts.Node): string {
  let name = '';
  for (let each = node; !ts.isSourceFile(each); each = each.parent) {
    if (isFunctionNode(each)) name = nameFunction(each);
    if (ts.isClassLike(each)) name = `${each.name?.text ?? ''}.${name}`;
  }
  return name;
}

/** A function without a name goes by the text before it, such as `router.post('/loans',`. */
function nameFunction({ name, parent, pos }: FunctionNode): string {
  return name?.getText() ?? parent.getSourceFile().text.slice(parent.getStart(), pos);
}

/** Returns the calls that a publish may have been: those with the most of its first arguments. */
function findEarlier(all: readonly ts.CallExpression[], publish: ts.CallExpression): readonly ts.CallExpression[] {
  const toTexts = (call: ts.CallExpression): readonly string[] =>
    call.arguments.map((each) => each.getText().replace(/[\s,'"]/g, ''));
  const countEqual = (call: ts.CallExpression): number => {
    const at = toTexts(call).findIndex((each, index) => each !== toTexts(publish)[index]);
    return at < 0 ? Infinity : at;
  };
  const named = all.filter((each) => nameCall(each) === nameCall(publish));
  const most = Math.max(...named.map(countEqual));
  return named.filter((each) => countEqual(each) === most);
}

/** Returns the name of the function that a call runs, also through `capture`. */
function nameCall({ expression }: ts.CallExpression): string {
  return /([\w$]*)[\s,)]*$/.exec(unwrap(expression).getText())?.[1] ?? '';
}
