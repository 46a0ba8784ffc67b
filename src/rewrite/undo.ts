/**
 * The entry point of `--undo`. `prepareUndo` finds the record that a rewrite left in `.outboxify/undo`, and has the
 * planner of its language compute the reverse changes. `verifyUndo` checks them in memory. If a later rewrite is in the
 * way, both name the command that takes that one back first.
 */
import { shellWord } from '../core/invocation.js';
import { ts } from '../core/typescript.js';
import { analyseState } from '../analysis/recent.js';
import type { Config } from '../core/config.js';
import { ToolError } from '../core/errors.js';
import { resolveServices, serviceOf } from '../workspace/services.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';
import { planPhpUndo } from './php/undo/plan-undo.js';
import { verifyPhpUndo } from './php/undo/verify-undo.js';
import { parse } from '../editing/edits.js';
import { isSource, projectOf } from '../editing/project.js';
import type { RefusalCode } from './engine/reasons.js';
import { checkTypes, syntaxErrors } from '../editing/types-check.js';
import { planUndo } from './typescript/undo/plan-undo.js';
import {
  findRecord,
  isLeftAs,
  keptStage,
  outcomeStage,
  sharedStage,
  undoRecords,
  type UndoRecord,
  type UndoPlan,
} from './engine/undo-records.js';
import { leftover } from './typescript/undo/undo-leftovers.js';
import { isPhp } from './engine/languages.js';
import { changed, type UndoVerification } from './engine/verification.js';
import { compareUndo } from './engine/scan-comparison.js';
import { planWithShared } from './undo-shared.js';

/** How many files that import a changed file are type-checked with it. */
const MAX_IMPORTERS = 60;

/**
 * Verifies an undo in memory: the result parses, uses nothing that was removed, has no new type errors, and its scan
 * differs only in the undone handler or subscriber.
 */
export function verifyUndo(workspace: Workspace, config: Config, plan: UndoPlan): UndoVerification {
  const records = [plan.record, ...(plan.further ?? [])];
  const ofPhp = records.some(({ file }) => isPhp(file)) ? verifyPhpUndo(workspace, config, plan) : null;
  if (ofPhp !== null && (ofPhp.reasons.length > 0 || records.every(({ file }) => isPhp(file)))) return ofPhp;
  const { changes } = plan;
  const after = changed(workspace, changes);
  for (const { file, after: text } of changes) {
    const [error] = text === null || !isSource(file) ? [] : syntaxErrors(parse(file, text));
    if (error !== undefined)
      return toFailure(
        workspace,
        'syntax-error',
        `'${file}' would not parse: ${error}.`,
        findOverlappingRewrites(workspace, plan),
      );
  }
  const used = leftover(after, changes);
  if (used !== null) return toFailure(workspace, 'still-used', `Other code uses what this rewrite added: ${used}.`, []);
  const check = checkTypes(
    workspace,
    [...changes.filter(({ file }) => isSource(file)), ...findImporters(workspace, changes)],
    serviceRoot(workspace, config, changes),
  );
  const types = check?.errors ?? [];
  if (types.length > 0)
    return toFailure(
      workspace,
      'type-errors',
      `The result would have new type errors: ${types.slice(0, 3).join('; ')}.`,
      findOverlappingRewrites(workspace, plan).filter(({ files }) =>
        files.some(({ file }) => types.some((error) => error.startsWith(`${file}: `))),
      ),
    );
  const differs = compareUndo(
    { before: analyseState('current', workspace, config), after: analyseState('proposed', after, config) },
    records,
    ofPhp === null ? 'stay' : 'follow',
  );
  if (differs !== null) return toFailure(workspace, 'scan-differs', differs, findOverlappingRewrites(workspace, plan));
  return { reasons: [], typesChecked: check?.isComplete === true };
}

/**
 * The changes that take a rewrite back. Where another rewrite has changed the same lines since, the error says which.
 */
export function prepareUndo(
  workspace: Workspace,
  config: Config,
  subject: string,
  stages: readonly string[],
): UndoPlan {
  const record = findRecord(workspace, subject, stages);
  try {
    const plan = isPhp(record.file) ? planPhpUndo : planUndo;
    return planWithShared(workspace, record, (state) => plan(state, config, record));
  } catch (error) {
    if (!(error instanceof ToolError) || error.code !== 'changed-since' || error.file === undefined) throw error;
    const now = workspace.read(error.file) ?? '';
    const last = undoRecords(workspace).find(
      (other) =>
        other.path !== record.path &&
        hasSubject(other) &&
        other.files.some((each) => each.file === error.file && isLeftAs(each, now)),
    );
    if (last === undefined) throw error;
    throw new ToolError(error.message, {
      code: 'changed-since',
      hint: `Undo '${last.name}' first, which changed it last: ${undoCommand(workspace, last)}. No file was changed.`,
      file: error.file,
    });
  }
}

function hasSubject({ stage }: UndoRecord): boolean {
  return stage !== keptStage && stage !== sharedStage;
}

function undoCommand(workspace: Workspace, { name: short, file, stage, id }: UndoRecord): string {
  const isUnique = undoRecords(workspace).every((other) => other.name !== short || other.file === file);
  const name = id ?? (isUnique ? short : `${file}#${short}`);
  return `'outboxify ${stage === 'inbox' ? `inbox ${shellWord(name)} --undo` : `rewrite ${shellWord(name)} --undo --to ${stage === outcomeStage ? 'dual-publish' : stage}`} --write'`;
}

/** Returns a failed verification. Its advice is to undo the last of the rewrites `inTheWay` first, if there are any. */
function toFailure(
  workspace: Workspace,
  code: RefusalCode,
  message: string,
  inTheWay: readonly UndoRecord[],
): UndoVerification {
  const first = findLastRewrites(workspace, inTheWay);
  const commands = first.map((record) => undoCommand(workspace, record));
  const advice =
    commands.length === 0
      ? 'Revert it by hand or with git.'
      : `Undo ${first.map(({ name }) => `'${name}'`).join(' or ')} first: ${commands.join(' or ')}.`;
  return { reasons: [{ code, message: `${message} ${advice} No file was changed.` }], typesChecked: false };
}

/**
 * Of rewrites that build on each other, returns the last: the one whose files are still as it left them. Returns all of
 * them if each has been edited since.
 */
function findLastRewrites(workspace: Workspace, records: readonly UndoRecord[]): readonly UndoRecord[] {
  const isAsLeft = ({ files }: UndoRecord): boolean =>
    files.every((each) => isLeftAs(each, workspace.read(each.file) ?? ''));
  return records.some(isAsLeft) ? records.filter(isAsLeft) : records;
}

/** The other recorded rewrites that changed a file which this one changed. */
function findOverlappingRewrites(workspace: Workspace, { changes }: UndoPlan): readonly UndoRecord[] {
  const files = new Set(changes.map(({ file }) => file));
  const gone = new Set(changes.filter(({ after }) => after === null).map(({ file }) => file));
  return undoRecords(workspace).filter(
    (record) => !gone.has(record.path) && hasSubject(record) && record.files.some(({ file }) => files.has(file)),
  );
}

/** Returns the files that import a changed one, as changes that change nothing, so that they are type-checked too. */
function findImporters(workspace: Workspace, changes: readonly Change[]): readonly Change[] {
  const changedFiles = new Set(changes.map(({ file }) => file));
  const names = [...changedFiles]
    .filter(isSource)
    .map((file) => (file.split('/').at(-1) ?? file).replace(/\.[^.]+$/, ''));
  const project = projectOf(workspace);
  const files = new Set(names.flatMap((name) => project.filesMentioning(`/${name}`)));
  // A file of the same name in another service is another module.
  const imports = (file: string): boolean =>
    project.source(file)?.statements.some((statement) => {
      const specifier =
        ts.isImportDeclaration(statement) || ts.isExportDeclaration(statement) ? statement.moduleSpecifier : undefined;
      return (
        specifier !== undefined &&
        ts.isStringLiteral(specifier) &&
        changedFiles.has(project.resolve(specifier.text, file) ?? '')
      );
    }) ?? false;
  return [...files]
    .filter((file) => !changedFiles.has(file) && imports(file))
    .slice(0, MAX_IMPORTERS)
    .map((file) => {
      const text = workspace.read(file);
      return { file, before: text, after: text };
    });
}

function serviceRoot(workspace: Workspace, config: Config, changes: readonly Change[]): string {
  const services = resolveServices(workspace, config);
  return (serviceOf(services, changes[0]?.file ?? '') ?? services[0])?.root ?? '.';
}
