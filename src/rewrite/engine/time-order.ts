/**
 * Guesses whether a service sorts a table's rows by a timestamp, as in `ORDER BY created_at`. PostgreSQL's `now()`
 * stands still in a transaction, so rows that a rewrite puts into one get the same time. The user is asked about that
 * only if some code seems to depend on their order. The guess is a text search for an ordering near a time column and
 * the table's name.
 */
import { oncePerPair } from '../../core/memo.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CodemodContext } from './codemod.js';

/** An ordering in SQL, an ORM or plain code, such as `ORDER BY`, `order:` or `sortBy(`. */
const ORDERING = /order[_ ]?by|\border['"]?\s*:|sort(?:ed|By)?\s*[(:]|\bm(?:ax|in)(?:By)?\(|\bfind(?:One)?By\(\s*\[/gi;
/** A name such as `created_at`, `paidOn` or `timestamp`. */
const TIME_COLUMN = /(?:\b|_)(?:at|ts)\b|_on\b|[a-z](?:At|On)\b|[tT]ime|(?:\b|_)date|Date|created|inserted/;
/** How many characters may lie between an ordering and its column, and between it and the name of its table. */
const COLUMN_REACH = 120;
const TABLE_REACH = 800;

/** Whether the service's source seems to order the rows of a table by a time. `table` comes from `toTableKey`. */
export function isOrderedByTime({ workspace, service }: CodemodContext, table: string): boolean {
  return findOrderings(workspace, service.root).some(
    ({ file, text }) => !isInFolder(file, service.outbox) && text.includes(table),
  );
}

/** Returns the text around each ordering by a time, with its file's path, in lower case and without `_` and `-`. */
const findOrderings = oncePerPair((workspace: Workspace, root: string) =>
  workspace
    .files()
    .filter((file) => /\.(?:sql|php|[cm]?[jt]s)$/.test(file) && isInFolder(file, root))
    .flatMap((file) => {
      const source = workspace.read(file) ?? '';
      return [...source.matchAll(ORDERING)]
        .filter(({ index }) => TIME_COLUMN.test(source.slice(index, index + COLUMN_REACH)))
        .map(({ index }) => source.slice(Math.max(0, index - TABLE_REACH), index + COLUMN_REACH))
        .map((near) => ({ file, text: `${file} ${near}`.toLowerCase().replace(/[_-]/g, '') }));
    }),
);
