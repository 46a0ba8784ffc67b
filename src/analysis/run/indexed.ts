import { ANY_FIELD, type Expression } from '../facts.js';
import { evaluate } from './evaluate.js';
import { handOver } from './closures.js';
import type { Frame, Machine } from './machine.js';
import { externalBase } from '../values/heritage.js';
import { keyedMember } from '../values/keyed.js';
import { memberValue } from '../values/members.js';
import { externalOf, union, UNKNOWN, WHOLE, type Value } from '../values/values.js';

/** Of what a module exports, so many may be meant by a name that is not known: `models[name]`. */
const MOST_EXPORTS = 40;

/** `models[name]`, `orders[0]`. */
export function indexValue(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'index' }>): Value {
  const object = evaluate(machine, frame, e.object);
  const index = evaluate(machine, frame, e.index);
  if (index === WHOLE) return object;
  if (object.kind === 'array') return union(...object.items);
  const external =
    object.kind === 'instance' ? externalBase(machine, object.ref) : object.kind === 'external' ? object : null;
  const any = external === null ? undefined : machine.catalog.type(`${external.module}:${external.type}`)?.anyMember;
  if (external !== null && any !== undefined && 'transaction' in object)
    return {
      ...externalOf(any),
      transaction: object.transaction,
      isUncertain: external.isUncertain,
      target: index.kind === 'string' ? index.value : null,
    };
  if (
    object.kind === 'external' &&
    index.kind === 'string' &&
    machine.catalog.type(`${object.module}:${object.type}`)?.puts !== undefined
  )
    return memberValue(machine, frame, object, index.value);
  // What an entity is asked for may be a list of them: `orders[0]`.
  if (
    object.kind === 'external' &&
    index.kind !== 'string' &&
    machine.catalog.type(`${object.module}:${object.type}`)?.isEntity === true
  )
    return object;
  if (object.kind === 'instance') return keyedMember(machine, frame, object.ref, e.index);
  if (object.kind === 'namespace') {
    const names =
      index.kind === 'string'
        ? [index.value]
        : machine.program
            .facts(object.file)
            .exports.map(({ name }) => name)
            .slice(0, MOST_EXPORTS);
    return union(...names.map((name) => memberValue(machine, frame, object, name)));
  }
  // One of the things that a package without an adapter has there: `kafka.publishers[topic].publish(order)`.
  if (object.kind === 'symbol' && machine.catalog.isForeign(object.module)) return object;
  if (object.kind !== 'object') return UNKNOWN;
  if (index.kind !== 'string') handOver(machine, [object]); // any of them may be meant
  return index.kind === 'string'
    ? (object.fields.get(index.value) ?? object.fields.get(ANY_FIELD) ?? UNKNOWN)
    : union(...object.fields.values());
}
