/**
 * Checks each rewritten handler again, for `check`. A patch was right for the code on the day of its
 * rewrite, and a later edit to the handler or to anything that it calls can change that.
 */
import { listAllFindings } from '../core/finding.js';
import { readCodeFile } from '../outbox-code/common/language.js';
import { insertsAtCommit } from '../outbox-code/node/settings.js';
import { contextFor, type RewriteInput } from './engine/context.js';
import { isPhp } from './engine/languages.js';
import { recheckEach, type ScopeFault } from './engine/scope-faults.js';
import { undoRecords, type UndoRecord } from './engine/undo-records.js';

const NODE_EVENT = /\boutboxEvent[(<]/;
const PHP_SCOPE = /outbox\w*\s*->\s*(?:scope|quiet)\(/i;
const PHP_TRANSACTION = /(?:->wrapInTransaction|getConnection\(\)->transactional)\(/;
const PHP_OUTBOX_STORE = /outbox\w*\s*->store/i;
const PHP_STORE = /->store\(/;

/** Returns the faults of all patches. A language's planner is loaded only if the project has a patch in it. */
export async function findScopeFaults(input: RewriteInput): Promise<readonly ScopeFault[]> {
  const { workspace, analysis } = input;
  const onNode = listAllFindings(analysis.result).filter(({ statedProtection }) => statedProtection !== undefined);
  const phpFiles = [...analysis.facts.keys()].filter(
    (file) => isPhp(file) && PHP_SCOPE.test(workspace.read(file) ?? ''),
  );
  const faults: ScopeFault[] = [...(await findUnfitPatches(input)), ...(await findMisusedEvents(input))];
  if (onNode.length > 0) {
    const { recheckNodeHandler } = await import('./typescript/scope/recheck.js');
    faults.push(...recheckEach(input, onNode, recheckNodeHandler));
  }
  if (phpFiles.length > 0) {
    const { recheckPhpScopes } = await import('./php/scope/recheck.js');
    faults.push(...recheckPhpScopes(input, phpFiles));
  }
  if ([...analysis.facts.keys()].some((file) => isPhp(file) && PHP_OUTBOX_STORE.test(workspace.read(file) ?? ''))) {
    const { findMisusedStores } = await import('./php/explicit/misuse.js');
    faults.push(...findMisusedStores(input));
  }
  // A chain such as `(await fetch(url)).text()` has several calls, and the first stands for its line.
  const byLine = Map.groupBy(faults, ({ cause, handler, culprit }) =>
    [cause, handler.file, handler.span.start, culprit.file, culprit.line].join('\0'),
  );
  return [...byLine.values()].flatMap((same) => same.slice(0, 1));
}

/** Checks the explicit form. Only a record tells that a patch is a rewrite's, and not one by hand. */
async function findUnfitPatches(input: RewriteInput): Promise<readonly ScopeFault[]> {
  return [...(await recheckNodePatches(input)), ...(await recheckPhpPatches(input))];
}

async function recheckPhpPatches(input: RewriteInput): Promise<readonly ScopeFault[]> {
  const records = [...input.analysis.facts.keys()].some(isPhp) ? undoRecords(input.workspace) : [];
  const explicit = records.filter((each) => isPhp(each.file) && (adds(each, PHP_TRANSACTION) || adds(each, PHP_STORE)));
  if (explicit.length === 0) return [];
  const { recheckExplicitForm } = await import('./php/explicit/recheck.js');
  return explicit.flatMap((each) =>
    recheckExplicitForm(input, each, adds(each, /->(?:wrapInTransaction|transactional)\(/)),
  );
}

async function recheckNodePatches(input: RewriteInput): Promise<readonly ScopeFault[]> {
  const stored = listAllFindings(input.analysis.result).filter(({ event }) => event !== undefined);
  if (stored.length === 0) return [];
  const records = undoRecords(input.workspace).filter((record) => adds(record, NODE_EVENT));
  const rewritten = stored.filter(({ handler }) =>
    records.some(({ file, name }) => file === handler.file && name === handler.name),
  );
  const { recheckExplicitForm } = await import('./typescript/explicit/recheck.js');
  return recheckEach(input, rewritten, recheckExplicitForm);
}

/** Checks each `outboxEvent`, whoever has written it. */
async function findMisusedEvents(input: RewriteInput): Promise<readonly ScopeFault[]> {
  const stored = listAllFindings(input.analysis.result).filter(({ event }) => event !== undefined);
  if (stored.length === 0) return [];
  const { findEarlyInserts } = await import('./typescript/explicit/early-inserts.js');
  const { recheckEvents } = await import('./typescript/explicit/by-hand/recheck.js');
  const late = findEarlyInserts(input).filter(({ handler }) => {
    const { service } = contextFor(input, handler.file, {});
    return insertsAtCommit(readCodeFile(input.workspace, service, 'runtime-settings') ?? '');
  });
  return [...late, ...recheckEach(input, stored, recheckEvents)];
}

/** The patch of a record leads back, so it removes what the rewrite has added. */
function adds({ stage, files }: UndoRecord, call: RegExp): boolean {
  const count = (patch: string, sign: string): number =>
    patch.split('\n').filter((line) => line.startsWith(sign) && call.test(line)).length;
  return stage === 'dual-publish' && files.some(({ patch }) => count(patch, '-') > count(patch, '+'));
}
