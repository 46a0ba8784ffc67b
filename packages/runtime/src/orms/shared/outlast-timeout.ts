// Keeps an ORM from giving a connection back to its pool inside a transaction.
import { isClientTimeout } from '../../store/shared/database-errors.js';

/**
 * A ROLLBACK waits behind a statement that the client has timed out. It then times out too, and is never sent. So the caller
 * gets the error at once, while the ORM sees it only when `ping` shows that the connection is free again.
 */
export function outlastTimeout<Handle>(
  transact: (work: (handle: Handle) => Promise<void>) => PromiseLike<unknown>,
  work: (handle: Handle) => Promise<void>,
  ping: (handle: Handle) => PromiseLike<unknown>,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const run = (handle: Handle): Promise<void> =>
      work(handle).catch(async (error: unknown) => {
        if (!isClientTimeout(error)) throw error;
        reject(error);
        for (let isBusy = true; isBusy;) isBusy = await ping(handle).then(() => false, isClientTimeout);
        throw error;
      });
    transact(run).then(resolve, reject);
  });
}
