/**
 * Refuses a message that tells of a row's state while its transaction holds that row's lock. The lock puts the messages of
 * all workers in order, which a send behind the commit would not:
 *
 *     $lot->setPrice($price);
 *     $em->flush();
 *     $bus->dispatch(new PriceChanged($lot->getId(), $price));
 */
import { fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import { argumentValues, describe, findAll, ofType, type Located } from '../reading/source/nodes.js';
import { findRowChanges, type RowChange } from '../reading/trace/row-changes.js';
import { levelsOf, mayPrecede, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { listContents } from '../reading/trace/types.js';
import { hasStamp } from './deferred-handlers.js';
import { isToOwnDatabase } from './own-database.js';
import type { ScopePlan } from './plan-state.js';

const ACCESS = /\$(?!this\b)\w+(?:\??->\w+(?:\(\))?)*/g;
const ID = /(?:\$|>)(?:id|uuid|ulid)\b|(?:Id|ID|Uuid|Ulid)s?\b/;

export function checkLockedValue(plan: ScopePlan, publish: TraceStep): void {
  const [opening] = publish.transactions;
  if (!plan.isAlwaysInTransaction && opening === undefined) return;
  if (levelsOf(publish).some(hasStamp) || isToOwnDatabase(plan, publish) || hasOnlyIds(publish)) return;
  const isHeld = ({ kind, step }: RowChange): boolean =>
    kind === 'update' &&
    step.index < publish.index &&
    step.node !== publish.node &&
    mayPrecede(step, publish) &&
    (plan.isAlwaysInTransaction || step.transactions[0]?.node === opening?.node);
  const held = findRowChanges(plan.code, plan.steps, []).filter(isHeld);
  const sent = listSentValues(rootOf(publish)).filter((access) => !isUnchanged(access, held));
  const lock = held.find((change) => listRowValues(change).some((value) => sent.some((each) => isPartOf(each, value))));
  if (lock !== undefined)
    plan.verdict.refuse(
      'publish-result-used',
      `${describe(publish)} may have a value of a row that ${describe(lock.source)} locks, which keeps its messages in order. Behind the commit, an older one could arrive last. Give it only ids, or add a 'DispatchAfterCurrentBusStamp' if the order does not matter.`,
    );
}

/** A service's property may have been given any value. */
function hasOnlyIds(dispatch: Located): boolean {
  const readsProperty = argumentValues(dispatch.node).some((each) => /\$this\b/.test(sourceOf(dispatch.file, each)));
  return !readsProperty && listSentValues(dispatch).length === 0;
}

/** True for a property of a changed entity, or its getter, that none of the changes sets. */
function isUnchanged(access: string, changes: readonly RowChange[]): boolean {
  const name = /^\$\w+\??->(?:get|is(?=[A-Z]))?(\w+)/.exec(access)?.[1]?.toLowerCase();
  const keeps = ({ entity, columns = [] }: RowChange): boolean =>
    entity !== null && columns.length > 0 && columns.every((each) => each.toLowerCase() !== name);
  const declares = ({ text }: RowChange): boolean => new RegExp(`\\$this->${name ?? ''}\\b`, 'i').test(text);
  return name !== undefined && changes.every(keeps) && changes.some(declares);
}

function isPartOf(access: string, value: string): boolean {
  return access === value || access.startsWith(`${value}->`) || access.startsWith(`${value}?->`);
}

function listValues(text: string): readonly string[] {
  return (text.match(ACCESS) ?? []).filter((access) => !ID.test(access));
}

/** Also those from which its variables were computed, or with which they were filled. */
function listSentValues({ file, node }: Located): readonly string[] {
  const isValue = (each: Located['node']): boolean =>
    fieldOf(each.parent ?? each, 'object') !== each && !ID.test(sourceOf(file, each));
  const sources = new Set(argumentValues(node));
  for (const source of sources)
    for (const variable of findAll([source], ofType('variable_name')).filter(isValue))
      for (const value of listContents({ file, node: variable })) sources.add(value);
  return [...sources].flatMap((each) => listValues(sourceOf(file, each)));
}

/** Returns the changed entity, what it was given, and the variable that a query's result is assigned to. */
function listRowValues({ source }: RowChange): readonly string[] {
  const { file, node } = rootOf(source);
  const whole = node.parent?.type === 'assignment_expression' ? node.parent : node;
  const receiver = /^\$(?!this\b)\w+/.exec(sourceOf(file, whole)) ?? [];
  return [...receiver, ...listValues(sourceOf(file, whole))];
}
