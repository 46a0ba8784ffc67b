/**
 * Plans the default scopes of each rewritten handler again, for `check`. A scope was right for the code on the day of its
 * rewrite, and a later edit to the handler or to anything that it calls can change that.
 */
import { groupBy } from '../core/group.js';
import type { Workspace } from '../workspace/workspace.js';
import type { RewriteInput } from './engine/context.js';
import { isPhp } from './engine/languages.js';
import { recheckEach, type ScopeFault } from './engine/scope-faults.js';
import { outcomeStage, undoRecords, type UndoRecord } from './engine/undo-records.js';

const PHP_SCOPE = /outbox\w*\s*->\s*(?:scope|quiet)\(/i;
const PHP_TRANSACTION = /(?:->wrapInTransaction|getConnection\(\)->transactional)\(/;

/** Returns the faults of all default scopes. A language's planner is loaded only if the project has a scope in it. */
export async function findScopeFaults(input: RewriteInput): Promise<readonly ScopeFault[]> {
  const { workspace, analysis } = input;
  const { findings, safe } = analysis.result;
  const onNode = [...findings, ...safe.flatMap(({ finding }) => finding ?? [])].filter(
    ({ statedProtection }) => statedProtection !== undefined,
  );
  const phpFiles = [...analysis.facts.keys()].filter(
    (file) => isPhp(file) && PHP_SCOPE.test(workspace.read(file) ?? ''),
  );
  const faults: ScopeFault[] = [];
  if (onNode.length > 0) {
    const { recheckNodeHandler } = await import('./typescript/scope/recheck.js');
    faults.push(...recheckEach(input, onNode, recheckNodeHandler));
  }
  if (phpFiles.length > 0) {
    const { recheckPhpScopes } = await import('./php/scope/recheck.js');
    faults.push(...recheckPhpScopes(input, phpFiles));
  }
  const explicit = [...analysis.facts.keys()].some(isPhp) ? undoRecords(workspace).filter(addsPhpTransaction) : [];
  if (explicit.length > 0) {
    const { recheckExplicitForm } = await import('./php/explicit/recheck.js');
    faults.push(...explicit.flatMap((record) => recheckExplicitForm(input, record)));
  }
  if (
    (analysis.result.stored ?? []).some(({ file }) => isPhp(file)) ||
    analysis.result.findings.some(({ handler }) => isPhp(handler.file))
  ) {
    const { findMisusedStores } = await import('./php/explicit/misuse.js');
    faults.push(...findMisusedStores(input));
  }
  // A chain such as `(await fetch(url)).text()` has several calls, and the first stands for its line.
  const byLine = groupBy(faults, ({ cause, handler, culprit }) =>
    [cause, handler.file, handler.span.start, culprit.file, culprit.line].join('\0'),
  );
  return [...byLine.values()].flatMap((same) => same.slice(0, 1)).filter((fault) => !isFromUpgrade(workspace, fault));
}

/** The patch of a record leads back, so it removes what the rewrite has added. */
function addsPhpTransaction({ file, stage, files }: UndoRecord): boolean {
  const count = (patch: string, sign: string): number =>
    patch.split('\n').filter((line) => line.startsWith(sign) && PHP_TRANSACTION.test(line)).length;
  return isPhp(file) && stage === 'dual-publish' && files.some(({ patch }) => count(patch, '-') > count(patch, '+'));
}

/** A scope of release 0.5 held several writes, and its upgrade leaves the stated protection as it is. */
function isFromUpgrade(workspace: Workspace, { cause, handler }: ScopeFault): boolean {
  return (
    cause === 'further-write' &&
    undoRecords(workspace).some(
      ({ stage, file, name }) => stage === outcomeStage && file === handler.file && name === handler.name,
    )
  );
}
