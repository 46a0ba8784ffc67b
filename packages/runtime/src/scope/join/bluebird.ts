// Bluebird runs the callbacks of all requests from one queue. From 3.7 on it can give each its own async context.
import * as nodeModule from 'module';
import { hasMethod, propertyOf } from '../../common/reflection.js';

const mainFile = /[\\/]bluebird[\\/]js[\\/]release[\\/]bluebird\.js$/;

/** Does nothing for any other class of promises. */
export function enableAsyncHooks(library: unknown): void {
  if (hasMethod(library, 'config') && hasMethod(library, 'promisifyAll'))
    (library as { config(options: object): void }).config({ asyncHooks: true });
}

/** Covers a global Bluebird, and each copy that the service or one of its libraries has loaded. */
export function enableAllAsyncHooks(): void {
  enableAsyncHooks(Promise);
  const loaded = Object(propertyOf(nodeModule, '_cache')) as object;
  for (const file of Object.keys(loaded).filter((each) => mainFile.test(each)))
    enableAsyncHooks(propertyOf(propertyOf(loaded, file), 'exports'));
}
