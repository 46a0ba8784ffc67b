// Middleware may open a transaction, and hand it to the handlers on the request. The analysis does not follow it there, and
// takes their writes for committed. This finds such middleware by its text, so that reports can say so.
import { oncePerPair } from '../core/memo.js';
import { isOfTests } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

const LIKELY_FILE = /(?:(?:interceptor|middleware|transaction).*|\b(?:app|server|main))\.[cm]?[jt]s$/i;
const BEGINS = /(?:\b(?:start|begin)Transaction|[.$]transaction)\(|['"`]BEGIN\b/;
const SETS_ON_REQUEST = /\b(?:req|request|ctx|locals)(?:\.\w+|\[[^\]]+\])+\s*=(?!=)/;
const RUNS_HANDLER = /(?<![.\w])next(?:\.handle)?\(\)/;

/** Returns the file of such middleware below a folder, or null. */
export const findRequestTransaction = oncePerPair((workspace: Workspace, root: string): string | null => {
  const isMiddleware = (text: string): boolean =>
    [BEGINS, SETS_ON_REQUEST, RUNS_HANDLER].every((sign) => sign.test(text));
  return (
    filesIn(workspace, root).find(
      (file) => LIKELY_FILE.test(file) && !isOfTests(file) && isMiddleware(workspace.read(file) ?? ''),
    ) ?? null
  );
});

export function describeRequestTransaction(file: string): string {
  return `'${file}' appears to run requests in a transaction that outboxify does not follow. A write in it commits only after the publish, so a rollback can leave an event without its write.`;
}
