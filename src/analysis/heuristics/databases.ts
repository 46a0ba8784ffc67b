// Rules for a project's own transaction helpers, query builders and hooks.
import { byPattern } from '../../core/heuristic.js';

/** A method such as `withTransaction` runs its argument in a transaction. */
export const TRANSACTION_METHOD = byPattern('transaction-method', /^(?:(?:with|in|run_?in)_?)?transaction(?:al)?$/i);

/** An unknown last argument called `options` may carry a transaction. */
export const OPTIONS_ARGUMENT = byPattern('options-argument', /^(?:\w+Options|options|opts)$/);

/** A query builder keeps the name of its table in a field such as `tableName`. */
export const TABLE_FIELD = byPattern('table-field', /^[_#]*(?:table|collection)(?:_?name)?$/i);

/** A function such as `afterCreate` is a lifecycle hook of an ORM. */
export const HOOK_FUNCTION = byPattern(
  'hook-function',
  /^\$?(?:(?:before|after)(?:Bulk|Soft|Transaction)?(?:Create|Insert|Update|Upsert|Save|Change|Delete|Destroy|Remove|Restore|Recover|Flush|Commit|Operation)(?:Many)?|onFlush)$/i,
);
