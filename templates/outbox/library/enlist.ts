import { fromService } from './service-scope.js';

/** Makes one query part of the calling service's scope. Outside a scope it returns its argument. */
export function enlist<T>(target: T): T {
  const forward = fromService<typeof enlist>('enlist', 'enlist');
  return forward === null ? target : forward(target);
}
