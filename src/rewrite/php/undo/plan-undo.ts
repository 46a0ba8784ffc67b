/**
 * Plans the undo of a PHP rewrite from its record.
 * Rewrites share code: two methods of a class use one injected `$outbox`. What others still use has to stay, and is
 * called a remainder. It gets a record of its own, with the stage `keptStage`, and each later undo tries to remove it.
 * `texts` collects the new text of each file; null deletes the file.
 */
import { analyseState } from '../../../analysis/recent.js';
import type { Config, ServiceConfig } from '../../../core/config.js';
import { ToolError } from '../../../core/errors.js';
import { shortName } from '../../../ir/php.js';
import { readSymfonyRoutes } from '../../../outbox-code/symfony/whitelist.js';
import { isInFolder } from '../../../workspace/paths.js';
import { resolveServices, serviceOf } from '../../../workspace/services.js';
import { overlay, type Workspace } from '../../../workspace/workspace.js';
import { isPhp } from '../../engine/languages.js';
import {
  hash,
  isLeftAs,
  keptStage,
  recordText,
  toUndoFile,
  undoRecords,
  changedSince,
  textAfter,
  type UndoFile,
  type UndoRecord,
  type UndoPlan,
} from '../../engine/undo-records.js';
import { switchOffEvents } from '../integration/undo.js';
import { isTestFile, PhpProject } from '../reading/source/project.js';
import { revertFile, revertLines } from './file-undo.js';
import { findInjected, removeDoubles } from './test-undo.js';

/**
 * Returns the changes that take a PHP rewrite back. The injection, the imports and the routes that other rewrites use
 * stay, in a record of their own, and go with the undo that frees them. `following` are undone right after this one.
 */
export function planPhpUndo(
  workspace: Workspace,
  config: Config,
  record: UndoRecord,
  { following = [] }: { readonly following?: readonly UndoRecord[] } = {},
): UndoPlan {
  const texts = new Map<string, string | null>([[record.path, null]]);
  const current = (): Workspace => overlay(workspace, new Map(texts));
  const records = undoRecords(workspace).filter(({ path, file }) => path !== record.path && isPhp(file));
  const events = switchOffEvents(workspace, record.files, texts);
  // By record: the files that are not yet taken back.
  const open = new Map([[record, takeEdits(current(), events.rest, texts)]]);
  for (const other of records.filter(({ stage }) => stage === keptStage)) open.set(other, other.files);
  // One remainder can be the last user of another.
  for (let before = ''; before !== JSON.stringify([...texts]);) {
    before = JSON.stringify([...texts]);
    for (const [each, files] of open) open.set(each, takeRemainder(current(), files, texts));
  }
  const services = resolveServices(workspace, config);
  const service = serviceOf(services, record.file);
  if (service != null) removeDoubles(workspace, service, record.file, texts);
  const unused = new Set<string>();
  // Finding the unused routes takes an analysis, so it is left to the last undo of the service.
  if (service != null && !following.some(({ file }) => isPhp(file) && serviceOf(services, file) === service))
    for (const file of unusedRoutes(current(), config, service)) unused.add(file);
  // The shared edits of `--all` may have routes in further services.
  const created = [...open.values()].flat().filter(({ before }) => before === null);
  const further = services.filter(
    (each) => each !== service && created.some(({ file }) => serviceOf(services, file) === each),
  );
  for (const each of following.some(({ file }) => isPhp(file)) ? [] : further)
    for (const file of unusedRoutes(current(), config, each)) unused.add(file);
  // Deletes the files that a rewrite created (`before` is null) and nothing uses, and records what is left.
  for (const [each, files] of open) {
    const rest = files.filter((made) => {
      const { file, before } = made;
      if (before !== null) return true;
      const text = workspace.read(file);
      // A route that has been edited is the user's.
      if (text === null || !isLeftAs(made, text)) return false;
      if (unused.has(file)) texts.set(file, null);
      return !unused.has(file);
    });
    const name = `${keptStage}-${hash(JSON.stringify(rest)).slice(0, 8)}.json`;
    const path = each === record ? record.path.replace(/[^.]+\.json$/, name) : each.path;
    texts.set(path, rest.length === 0 ? null : recordText({ ...each, stage: keptStage }, rest));
    open.set(each, rest);
  }
  const changes = [...texts]
    .map(([file, after]) => ({ file, before: workspace.read(file), after }))
    .filter(({ before, after }) => before !== after);
  return { record, changes, notes: events.notes, kept: (open.get(record) ?? []).map(({ file }) => file) };
}

/** Takes back the edits of a record into `texts`, and returns what is left of it. */
function takeEdits(
  workspace: Workspace,
  files: readonly UndoFile[],
  texts: Map<string, string | null>,
): readonly UndoFile[] {
  // An edited test or configuration file, whose edit follows from those of the sources.
  const isFollower = ({ file, before }: UndoFile): boolean => before !== null && (isTestFile(file) || !isPhp(file));
  const [sources, followers] = [files.filter((each) => !isFollower(each)), files.filter(isFollower)];
  const injects = ({ file, before, patch }: UndoFile): boolean =>
    before !== null && findInjected(file, textAfter(before, patch) ?? before, before).length > 0;
  const rest = takeSources(workspace, sources, texts);
  // Tests pass their doubles for as long as the class takes them.
  if (rest.some(injects)) return [...rest, ...followers];
  for (const { file, before, patch } of followers) {
    const [now, after] = [workspace.read(file), textAfter(before ?? '', patch)];
    const text = now === null || after === null ? null : revertLines({ file, before: before ?? '', after }, now);
    if (text !== null) texts.set(file, text);
    // `removeDoubles` takes care of an edited test, and a deleted one needs nothing.
    else if (!isPhp(file) || (now !== null && !sources.some(injects)))
      throw changedSince(file, 'the lines of the rewrite have been edited');
  }
  return rest;
}

/** Reverts the edited source files into `texts`. Returns their remainders, and the files that the rewrite created. */
function takeSources(
  workspace: Workspace,
  files: readonly UndoFile[],
  texts: Map<string, string | null>,
): readonly UndoFile[] {
  return files.flatMap((each) => {
    const { file, before, patch } = each;
    if (before === null) return each;
    const [now, after] = [workspace.read(file), textAfter(before, patch)];
    if (now === null) throw changedSince(file, 'it is gone');
    if (after === null) throw changedSince(file, 'its undo record does not fit it');
    const { text, remainder } = revertFile({ file, before, after }, now);
    texts.set(file, text);
    if (remainder === null) return [];
    return toUndoFile({ file, before, after: remainder });
  });
}

/** Like `takeEdits`, but a remainder whose lines were edited stays, and is no error. */
function takeRemainder(
  workspace: Workspace,
  files: readonly UndoFile[],
  texts: Map<string, string | null>,
): readonly UndoFile[] {
  try {
    return takeEdits(workspace, files, texts);
  } catch (error) {
    if (error instanceof ToolError && error.code === 'changed-since') return files;
    throw error;
  }
}

/** Returns the files of the routes whose type no code stores any more. In doubt a route is in use. */
function unusedRoutes(workspace: Workspace, config: Config, service: ServiceConfig): ReadonlySet<string> {
  const routes = readSymfonyRoutes(workspace, service);
  if (routes.length === 0) return new Set();
  const project = new PhpProject(workspace, service.root);
  const { findings, stored = [] } = analyseState('proposed', workspace, config).result;
  const texts = ['->dualPublish(', '->storeOnly(', '->publishThrough(', '->publishWith(']
    .flatMap((call) => project.sourcesMentioning(call))
    .filter(({ path }) => !isInFolder(path, service.outbox))
    .map(({ text }) => text);
  // The classes in the first argument of these calls, with an import's alias resolved.
  const listed = texts.flatMap((text) =>
    [...text.matchAll(/->(?:dualPublish|storeOnly|publishThrough|publishWith)\(\s*(\[[^\]]*\]|[^,]*)/g)].flatMap(
      ([, list = '']) =>
        [...list.matchAll(/(\w+)::class/g)].map(
          ([, alias = '']) => new RegExp(`(\\w+)\\s+as\\s+${alias}\\b`).exec(text)?.[1] ?? alias,
        ),
    ),
  );
  const names = [
    ...listed,
    ...stored.flatMap(({ type }) => type ?? []),
    ...findings.flatMap(({ stage, publish }) => (stage === 'legacy' ? [] : (publish.messageClasses ?? []))),
  ].map(shortName);
  const used = new Set(
    names
      .flatMap((name) => [name, ...project.classesNamed(name).flatMap((each) => project.lineage(each.name))])
      .map(shortName),
  );
  return new Set(routes.filter(({ type }) => !used.has(shortName(type))).map(({ file }) => file));
}
