import { fromService } from './service-scope.js';

/** Runs a limiter outside the calling service's scope, and the callbacks that it is passed inside. */
export function outsideScope<Limiter>(limiter: Limiter): Limiter {
  const forward = fromService<typeof outsideScope>('outsideScope', 'outside-scope');
  return forward === null ? limiter : forward(limiter);
}
