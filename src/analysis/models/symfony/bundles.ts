/** Models third-party Symfony bundles that flush Doctrine's entity manager on the project's behalf. */
import {
  bundles,
  findBundleWrite,
  flushOf,
  syliusResources,
  type BundleHook,
} from '../../../adapters/symfony-bundles.js';
import { oncePerObject } from '../../../core/memo.js';
import { childrenOf, type Node } from '../../domain/effects.js';
import { external, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import type { ClassRef } from '../../symbols/program.js';
import { ancestorsOf, concreteClassesOf, nameOf } from '../php/classes.js';
import { siteOf, toWrite } from './effects.js';
import { entityNameOf, toStaged } from './entities.js';

/** A bundle's flush before or after a method of the project. */
export interface FlushAround extends Pick<BundleHook, 'order' | 'isPerhaps'> {
  readonly operation: string;
}

const members = bundles.flatMap((bundle) => bundle.members ?? []);
const services = bundles.flatMap((bundle) => bundle.services ?? []);

const hooksOf = oncePerObject(({ program }: InterpreterState) => {
  const hasSylius = [...program.importedModules()].some((name) => /^Sylius\\.*Resource/.test(name));
  return [...bundles, ...(hasSylius ? [syliusResources] : [])].flatMap((bundle) =>
    bundle.hooks.map((hook) => ({ ...hook, operation: flushOf(bundle) })),
  );
});

/** Returns the flush around a method that overrides a bundle's hook, or listens to one of `events`. */
export function findFlushAround(
  state: InterpreterState,
  { ref, method, events }: { readonly ref: ClassRef; readonly method: string; readonly events: readonly string[] },
): FlushAround | undefined {
  return hooksOf(state).find(({ types, names }) =>
    types === undefined ? events.some((event) => names.test(event)) : names.test(method) && isOfType(state, ref, types),
  );
}

/** Whether the class, or a class that extends it or uses it as a trait, has an ancestor that matches `types`. */
function isOfType(state: InterpreterState, ref: ClassRef, types: RegExp): boolean {
  const name = nameOf(state, ref);
  return [ref, ...concreteClassesOf(state.program)].some((each) => {
    const ancestors = ancestorsOf(state, each);
    return ancestors.has(name) && [...ancestors.keys()].some((ancestor) => types.test(ancestor));
  });
}

/** Whether the effects include an unconditional flush, so that a bundle's later flush has nothing to write. */
export function alwaysFlushes(nodes: readonly Node[]): boolean {
  return nodes.some((node) =>
    node.kind === 'write'
      ? node.operation === 'flush'
      : (node.kind === 'call' || node.kind === 'inline') && childrenOf(node).some(alwaysFlushes),
  );
}

/** Evaluates a method of a bundle's class. Returns null if it neither writes nor returns an object that can write. */
export function callBundle(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const method = call.method ?? '';
  const write = findBundleWrite(receiver.module, method);
  if (write === undefined) return bundleMember(receiver, method);
  const entity = call.args.map((arg) => entityNameOf(state, arg)).find((name) => name !== null) ?? null;
  // With `false` as its flush argument, the method only stages the entity for a later flush.
  const flag = write.flushFlag === undefined ? undefined : call.fact.args[write.flushFlag];
  frame.nodes.push(
    flag?.kind === 'boolean' && !flag.value
      ? toStaged(state, frame, call.fact, { operation: 'persist', entity })
      : { ...toWrite(siteOf(frame, call), 'flush', entity), ...(write.isPerhaps === true && { isPerhaps: true }) },
  );
  // Bundle methods that do not return a response return the saved entity.
  return call.args.find((arg) => entityNameOf(state, arg) !== null) ?? UNKNOWN;
}

/** Evaluates `($this->service)(…)` as `__invoke` of a bundle's service. Returns null for other calls. */
export function invokeBundle(state: InterpreterState, frame: Frame, call: Call): Value | null {
  if (call.receiver?.kind !== 'this' || call.method?.startsWith('$') !== true) return null;
  const service = memberValue(state, frame, frame.self, call.method);
  return service.kind === 'external' ? callBundle(state, frame, service, { ...call, method: '__invoke' }) : null;
}

/** Returns the object that a property or getter of a bundle's class yields, or null. A PHP library value's `module` is its class name. */
export function bundleMember({ module }: ExternalValue, name: string): Value | null {
  const type = members.find(([types, member]) => member.test(name) && types.test(module))?.[2];
  return type === undefined ? null : external(type, type);
}

export function bundleService(id: string): Value | null {
  const type = services.find(([ids]) => ids.test(id))?.[1];
  return type === undefined ? null : external(type, type);
}
