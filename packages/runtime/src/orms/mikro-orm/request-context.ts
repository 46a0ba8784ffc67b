// MikroORM refuses queries outside a request. Recovery repeats a stored call outside any, so each repeat gets its own.
import { RequestContext } from '@mikro-orm/core';
import type { EntityManager } from '@mikro-orm/core';
import { storedCalls } from '../../brokers/call/running-call.js';

export function provideRequestContext(manager: EntityManager): void {
  // In version 5, `create` returns nothing.
  storedCalls.inRequest = (work) =>
    new Promise((resolve) => void RequestContext.create(manager, () => resolve(work())));
}
