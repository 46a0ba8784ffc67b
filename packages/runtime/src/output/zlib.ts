// Follows the handler's output through compression, as of a response or a WebSocket. A zlib stream passes its result on
// in the async context that it was made in, so those bytes would otherwise count as another request's.
import * as zlib from 'zlib';
import { propertyOf } from '../common/reflection.js';
import { hookMethod } from './methods.js';
import type { Hook, Method } from './methods.js';
import { output } from './state.js';
import type { OpenHold } from './state.js';
import { isHolding } from './waits.js';

/** The hold whose handler has last written to each stream. */
const writers = new WeakMap<object, OpenHold>();

export function hookZlib(): void {
  // The class that all of zlib's streams extend is not exported.
  const { prototype } = propertyOf(zlib, 'Gzip') as { readonly prototype: object };
  const base = Object.getPrototypeOf(Object.getPrototypeOf(prototype)) as object;
  hookMethod<object>(base, 'push', (stream, args, original) => asWriter(stream, () => original.apply(stream, args)));
  hookMethod<object>(base, '_transform', (stream, [chunk, encoding, done], original) =>
    original.call(stream, chunk, encoding, (...results: unknown[]) =>
      asWriter(stream, () => (done as Method)(...results)),
    ),
  );
  for (const name of ['write', 'end']) hookMethod(base, name, noteWriter);
}

const noteWriter: Hook<object> = (stream, args, original) => {
  const hold = isHolding() ? Array.from(output.holds).find((each) => each.findWriter() === 'own') : undefined;
  if (hold !== undefined) writers.set(stream, hold);
  return original.apply(stream, args);
};

function asWriter(stream: object, call: () => unknown): unknown {
  const hold = isHolding() ? writers.get(stream) : undefined;
  return hold !== undefined && output.holds.has(hold) ? output.writer.run(hold, call) : call();
}
