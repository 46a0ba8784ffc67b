import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { findOwnTypes } from '../plan/own-types.js';
import type { Figures } from '../ops/figures.js';
import { createLocator } from '../workspace/source-maps.js';
import type { CommandContext } from './context.js';
import { databaseTarget, withOperations } from './database.js';
import type { DatabaseOptions } from './options.js';

/** What the database of a service says, or why it says nothing. */
export interface LiveFigures {
  /** By service; empty name where an address was given and it is not known whose. */
  readonly figures: ReadonlyMap<string, Figures>;
  /** Null: nothing stands against it. */
  readonly why: string | null;
}

/** Reads the figures of the database that the options or the environment name. What `--db` names must answer; another one only where it is needed. */
export async function liveFigures(
  context: CommandContext,
  options: DatabaseOptions,
  { isNeeded = false } = {},
): Promise<LiveFigures> {
  try {
    const target = databaseTarget(context, options);
    const { service } = target;
    const types = findOwnTypes(context.workspace, service);
    const figures = await withOperations(context, target, (database) => database.readFigures(types));
    const located = locateSites(figures, path.join(context.workspace.root, service?.root ?? ''));
    return { figures: new Map([[service?.name ?? '', located]]), why: null };
  } catch (error) {
    if (isNeeded || options.db !== undefined || !(error instanceof ToolError) || error.code === 'unknown-service')
      throw error;
    return { figures: new Map(), why: error.message };
  }
}

/** Follows the places in the rows' notes through the source maps of a build in the service's folder, if there is one. */
function locateSites(figures: Figures, folder: string): Figures {
  if (figures.outbox?.commits === undefined) return figures;
  const locate = createLocator(folder);
  const toSource = (site: string): string => {
    // The text comes from the database, so it must not name a file elsewhere.
    const isInFolder = /^[\w.][^:]*:\d+:\d+$/.test(site) && !site.split(/[/\\]/).includes('..');
    if (!isInFolder) return site;
    const { file, line } = locate(site);
    return `${file}:${line}`;
  };
  const commits = figures.outbox.commits.map((each) => ({
    ...each,
    scope: toSource(each.scope),
    at: each.at && toSource(each.at),
  }));
  return { ...figures, outbox: { ...figures.outbox, commits } };
}
