// Creates, connects and closes a data source in the same way for TypeORM 0.2 and later versions.

import * as typeorm from 'typeorm';
import type { Database } from '../../store/shared/database.js';

/** Before 0.3, TypeORM has other names for a data source and for its members. */
interface Lifecycle {
  readonly isInitialized?: boolean;
  readonly isConnected?: boolean;
  initialize?(): Promise<unknown>;
  destroy?(): Promise<unknown>;
  connect?(): Promise<unknown>;
  close?(): Promise<unknown>;
}

/** Creates a TypeORM data source, or a connection in TypeORM 0.2. */
export function createDataSource(options: object): Database {
  const create: unknown = Reflect.get(typeorm, 'DataSource') ?? Reflect.get(typeorm, 'Connection');
  return new (create as new (options: object) => Database)(options);
}

/** Connects a TypeORM data source, unless it is connected already. */
export async function connect(source: Lifecycle): Promise<void> {
  if (!isConnected(source)) await (source.initialize?.() ?? source.connect?.());
}

/** Closes a TypeORM data source, if it is connected. */
export async function disconnect(source: Lifecycle): Promise<void> {
  if (isConnected(source)) await (source.destroy?.() ?? source.close?.());
}

function isConnected(source: Lifecycle): boolean {
  return (source.isInitialized ?? source.isConnected) === true;
}
