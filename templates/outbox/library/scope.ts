import { fromService } from './service-scope.js';

/** Makes the calling service's scope wait for work that is not awaited. */
export function waitFor<T>(work: T): T {
  const forward = fromService<typeof waitFor>('waitFor', 'scope');
  return forward === null ? work : forward(work);
}

/** Runs a call after the calling service's commit. Outside a scope it runs at once. */
export function afterCommit<T>(call: () => T, mode?: 'awaited' | 'caught' | 'unawaited'): T | undefined {
  const forward = fromService<typeof afterCommit>('afterCommit', 'scope');
  return forward === null ? call() : forward(call, mode);
}
