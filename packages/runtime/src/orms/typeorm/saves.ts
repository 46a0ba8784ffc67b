// On MySQL, skips the transaction that TypeORM opens for a single-row `save` in a scope of one write. `join` calls it.

import { propertyOf } from '../../common/reflection.js';
import { joined } from '../../core/connection/pool.js';
import { openFrame } from '../../core/state/frames.js';

interface Relation {
  readonly isWithJoinColumn: boolean;
  readonly isCascadeInsert: boolean;
  readonly isCascadeUpdate: boolean;
  getEntityValue(entity: unknown): unknown;
}

interface Metadata {
  readonly target: unknown;
  readonly treeType?: string;
  readonly relations: readonly Relation[];
  readonly listeners: readonly { readonly type: string }[];
  readonly childEntityMetadatas: readonly unknown[];
}

interface DataSource {
  readonly subscribers: readonly { listenTo?(): unknown }[];
  hasMetadata(target: unknown): boolean;
  getMetadata(target: unknown): Metadata;
}

/**
 * TypeORM opens a transaction for each `save`. On MySQL that has a snapshot, so a scope of one write could not hold it across a read.
 * In such a scope, a `save` that writes one row runs without one: its statement is atomic by itself.
 */
export function joinSaves(dataSource: unknown): void {
  let prototype = propertyOf(dataSource, 'manager') as object | null | undefined;
  while (prototype && !Object.prototype.hasOwnProperty.call(prototype, 'save'))
    prototype = Object.getPrototypeOf(prototype) as object | null;
  if (!prototype || joined.has(prototype)) return;
  joined.add(prototype);
  const save = propertyOf(prototype, 'save') as (...args: unknown[]) => unknown;
  Reflect.set(prototype, 'save', function (this: object, ...args: unknown[]): unknown {
    if (openFrame()?.scope.quiet === undefined) return save.apply(this, args);
    const at = args.length > 1 && isTarget(args[0]) ? 1 : 0;
    const source = (propertyOf(this, 'dataSource') ?? propertyOf(this, 'connection')) as DataSource;
    if (!writesOneRow(source, at === 1 ? args[0] : propertyOf(args[0], 'constructor'), args[at]))
      return save.apply(this, args);
    return save.call(this, ...args.slice(0, at + 1), { ...(args[at + 1] as object), transaction: false });
  });
}

function isTarget(value: unknown): boolean {
  return typeof value !== 'object' || propertyOf(propertyOf(value, 'constructor'), 'name') === 'EntitySchema';
}

/** A hook that throws after the write would roll it back, and a subscriber can write through the transaction. */
function writesOneRow(source: DataSource, target: unknown, entity: unknown): boolean {
  if (typeof entity !== 'object' || entity === null || Array.isArray(entity) || !source.hasMetadata(target))
    return false;
  const metadata = source.getMetadata(target);
  const writesOthers = (relation: Relation): boolean =>
    (!relation.isWithJoinColumn || relation.isCascadeInsert || relation.isCascadeUpdate) &&
    relation.getEntityValue(entity) !== undefined;
  return (
    metadata.treeType === undefined &&
    metadata.childEntityMetadatas.length === 0 &&
    !metadata.relations.some(writesOthers) &&
    !metadata.listeners.some(({ type }) => /^after-(?:insert|update)$/.test(type)) &&
    !source.subscribers.some((subscriber) => isConcerned(subscriber, metadata))
  );
}

function isConcerned(subscriber: DataSource['subscribers'][number], { target }: Metadata): boolean {
  const has = (name: string): boolean => `before${name}` in subscriber || `after${name}` in subscriber;
  if ('afterOutboxCommit' in subscriber) return false;
  const listened = subscriber.listenTo?.() ?? Object;
  const isOther =
    listened !== Object && listened !== target && !Object.prototype.isPrototypeOf.call(listened, target as object);
  return (
    has('TransactionStart') ||
    has('TransactionCommit') ||
    has('TransactionRollback') ||
    (!isOther && (has('Insert') || has('Update')))
  );
}
