// Gives the callback-only `mysql` driver the promise API that the runtime uses.

type Callback = (error: unknown, ...results: unknown[]) => void;
type Methods = Record<string, ((...args: unknown[]) => unknown) | undefined>;

/** Whether this is a pool or a connection of the driver `mysql`, which has only callbacks. */
export function isOfMysql(handle: object): boolean {
  return ['_acquiringConnections', '_protocol'].some((name) => Reflect.get(handle, name) !== undefined);
}

/** Returns a pool or a connection of `mysql` with the methods of `mysql2/promise`. Returns any other as it is. */
export function withPromises<Handle extends object>(handle: Handle): Handle {
  if (!isOfMysql(handle)) return handle;
  const direct =
    (name: string) =>
    (...args: unknown[]): unknown =>
      (handle as Methods)[name]?.(...args);
  const promised =
    (name: string) =>
    (...args: unknown[]): Promise<unknown[]> =>
      new Promise((resolve, reject) => {
        const callback: Callback = (error, ...results) => (error ? reject(error) : resolve(results));
        direct(name)(...args, callback);
      });
  const wrapper: object = {
    ...Object.fromEntries(['release', 'destroy', 'escape', 'escapeId', 'format'].map((name) => [name, direct(name)])),
    ...Object.fromEntries(
      ['query', 'beginTransaction', 'commit', 'rollback', 'end'].map((name) => [name, promised(name)]),
    ),
    getConnection: async () => withPromises((await promised('getConnection')())[0] as object),
  };
  return wrapper as Handle;
}
