import { factsOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import { isOfTests } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** Whether a source of a service gives TypeORM the type `mongodb`. */
export function connectsToMongodb(workspace: Workspace, root: string): boolean {
  return filesIn(workspace, root).some(
    (file) =>
      /\.[cm]?[jt]s$/.test(file) && !isOfTests(file) && /\btype:\s*['"]mongodb['"]/.test(workspace.read(file) ?? ''),
  );
}

/** Returns what the generated code works through. TypeORM has no transactions on MongoDB, so there it is the driver below. */
export function dataLayerOf({ orm, database }: Pick<ServiceConfig, 'orm' | 'database'>): ServiceConfig['orm'] {
  return database === 'mongodb' && factsOf(orm).lacksTransactionsOn === database ? 'mongodb' : orm;
}
