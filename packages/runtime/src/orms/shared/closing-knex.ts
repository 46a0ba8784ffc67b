// While Knex's `destroy` is under way, a new statement may wait a minute for a connection, and keep the process alive.
import { propertyOf } from '../../common/reflection.js';
import { toHandle } from '../../explicit/library-types.js';
import type { Handle, Runner } from '../../store/run.js';

/** Returns a handle whose statements fail at once from then on. `knex` may be missing. */
export function unlessClosing(knex: unknown, handle: Handle): Handle {
  const isClosing = (): boolean => propertyOf(propertyOf(propertyOf(knex, 'client'), 'pool'), 'destroyed') === true;
  return toHandle((statement, values) =>
    isClosing()
      ? Promise.reject(new Error('The pool is being closed.'))
      : (handle as unknown as Runner).runStatement(statement, values),
  );
}
