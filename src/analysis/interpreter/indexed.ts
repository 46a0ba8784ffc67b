import { ANY_FIELD, type Expression } from '../../ir/facts.js';
import { externalOf, union, UNKNOWN, WHOLE, type Value } from '../domain/values.js';
import { endsWithCallback, isLastIndex } from './argument-lists.js';
import { externalBase } from './class-hierarchy.js';
import { handOver } from './closures.js';
import { keyedMember } from './computed-keys.js';
import { evaluate } from './evaluate.js';
import { memberValue } from './members.js';
import type { Frame, InterpreterState } from './state.js';

/** Maximum number of a module's exports to consider for an unknown key: `models[name]`. */
const MOST_EXPORTS = 40;

/** Evaluates an index expression: `models[name]`, `orders[0]`. */
export function indexValue(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'index' }>): Value {
  const object = evaluate(state, frame, e.object);
  const index = evaluate(state, frame, e.index);
  if (index === WHOLE) return object; // the placeholder key with which a proxy's `get` trap is asked for its target
  if (endsWithCallback(object) && isLastIndex(e.index)) return object.items.at(-1) ?? UNKNOWN;
  if (object.kind === 'array') return union(...object.items);
  const external =
    object.kind === 'instance' ? externalBase(state, object.ref) : object.kind === 'external' ? object : null;
  // `prisma[name]`: a library object whose members, whatever their names, are tables of one type.
  const memberType =
    external === null ? undefined : state.catalog.type(`${external.module}:${external.type}`)?.anyMember;
  if (external !== null && memberType !== undefined && 'transaction' in object)
    return {
      ...externalOf(memberType),
      transaction: object.transaction,
      isUncertain: external.isUncertain,
      target: index.kind === 'string' ? index.value : null,
    };
  if (
    // A framework object to which the project may add properties: `app['bus']`.
    object.kind === 'external' &&
    index.kind === 'string' &&
    state.catalog.type(`${object.module}:${object.type}`)?.puts !== undefined
  )
    return memberValue(state, frame, object, index.value);
  // A query for an entity may return a list: `orders[0]`.
  if (
    object.kind === 'external' &&
    index.kind !== 'string' &&
    state.catalog.type(`${object.module}:${object.type}`)?.isEntity === true
  )
    return object;
  if (object.kind === 'instance') return keyedMember(state, frame, object.ref, e.index);
  if (object.kind === 'namespace') {
    const names =
      index.kind === 'string'
        ? [index.value]
        : state.program
            .facts(object.file)
            .exports.map(({ name }) => name)
            .slice(0, MOST_EXPORTS);
    return union(...names.map((name) => memberValue(state, frame, object, name)));
  }
  // An element of a value from a package without an adapter: `kafka.publishers[topic].publish(order)`.
  if (object.kind === 'symbol' && state.catalog.isForeign(object.module)) return object;
  if (object.kind !== 'object') return UNKNOWN;
  if (index.kind !== 'string') handOver(state, [object]); // any closure in the object may be called, so all escape
  return index.kind === 'string'
    ? (object.fields.get(index.value) ?? object.fields.get(ANY_FIELD) ?? UNKNOWN)
    : union(...object.fields.values());
}
