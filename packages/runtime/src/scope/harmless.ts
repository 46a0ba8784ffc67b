import { hasMethod } from '../common/reflection.js';
import { openFrame, runIn } from '../core/state/frames.js';

/**
 * Lets the output of a call leave while the scope holds a write, so that waiting for the call does not commit that
 * write. Use it only if the call tells nobody of the write, as with a read of a cache. The scope still commits if the
 * call takes longer than `idleMs`. Outside a scope of one write, this only calls `call`. Await the result.
 */
export function harmless<T>(call: () => T): T {
  const frame = openFrame();
  const levels = frame?.scope.quiet;
  if (frame === null || levels === undefined) return call();
  const harmlessCall = { isRunning: true };
  const end = (): void => {
    harmlessCall.isRunning = false;
    levels.harmlessCalls = (levels.harmlessCalls ?? 1) - 1;
  };
  levels.harmlessCalls = (levels.harmlessCalls ?? 0) + 1;
  return runIn({ ...frame, harmlessCall, parent: frame }, () => {
    let result: T | undefined;
    try {
      result = call();
      // Some clients send a request only when it is awaited, so that has to happen in this context.
      return hasMethod(result, 'then') ? (Promise.resolve(result).finally(end) as unknown as T) : result;
    } finally {
      if (!hasMethod(result, 'then')) end();
    }
  });
}
