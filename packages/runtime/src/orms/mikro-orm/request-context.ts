// MikroORM refuses queries outside a request. Recovery repeats a stored call outside any, so each repeat gets a fork.
import { AsyncLocalStorage } from 'async_hooks';
import type { EntityManager } from '@mikro-orm/core';
import { storedCalls } from '../../brokers/call/running-call.js';

export function provideRequestContext(manager: EntityManager): void {
  let forks: AsyncLocalStorage<EntityManager> | undefined;
  const extendContext = (): AsyncLocalStorage<EntityManager> => {
    const [storage, findUsual] = [new AsyncLocalStorage<EntityManager>(), manager.config.get('context')];
    manager.config.set('context', (name: string) => findUsual(name) ?? storage.getStore());
    return storage;
  };
  storedCalls.inRequest = (work) => (forks ??= extendContext()).run(manager.fork({ useContext: true }), work);
}
