// Links a dispatch in PHP to the `store` that got its message. Values have no identity, so the class and the place decide.
import { isWithin } from '../../core/place.js';
import { shortName } from '../../ir/php.js';
import type { CallNode, PublishEffect, StoreEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';

type Store = Occurrence<StoreEffect>;

export class StoresAhead {
  private readonly all: Store[] = [];
  /** The calls of `store` whose message a dispatch has taken. */
  private readonly taken = new Set<string | null>();

  add(store: Store): void {
    this.all.push(store);
  }

  /** Returns the latest store of the message's class that is in a function on the way to the publish, or that nothing has sent. */
  take(effect: PublishEffect, stack: readonly CallNode[]): Store | undefined {
    if (effect.event !== null || effect.makesMessage !== false) return undefined;
    const types = (effect.messageClasses ?? []).flatMap(({ name, ancestors }) => [name, ...ancestors]).map(shortName);
    const store = this.all.findLast(({ effect: { ahead, type, event } }) => {
      if (ahead === undefined || (type !== null && !types.includes(type))) return false;
      const isAwaited = ahead.dispatch !== 'gets-id' && !this.taken.has(event);
      return isAwaited || [...stack, effect].some(({ span }) => isWithin(span, ahead.home));
    });
    if (store !== undefined) this.taken.add(store.effect.event);
    return store;
  }

  listUntaken(): readonly Store[] {
    return this.all.filter(({ effect }) => !this.taken.has(effect.event));
  }
}

/** Returns a store once for each class that its dispatch sends to a broker. Only those need a route. */
export function withClassesOf(
  store: Store,
  { messageClasses = [] }: PublishEffect,
  isSplit: boolean,
): readonly Store[] {
  const types = messageClasses.length === 0 ? [store.effect.type] : messageClasses.map(({ name }) => shortName(name));
  const protection = isSplit ? 'last-write' : 'all-writes';
  return types.map((type) => ({ ...store, effect: { ...store.effect, type, protection } }));
}
