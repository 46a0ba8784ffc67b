import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import type { Reason } from '../../core/outcome.js';
import { formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { conflictLines, mergeTexts } from '../../editing/merge.js';
import { isAsRecorded, isSameCode, isUnedited, withLf } from '../../editing/same-code.js';
import { isWhitelist, readRouteFiles } from '../../outbox-code/node/captured-routes.js';
import { findCodeFile, readCodeFile } from '../../outbox-code/common/language.js';
import { publishers, publishersIn, relayTransports } from '../../outbox-code/node/publishers.js';
import { tablesOf, type GeneratedCode } from '../../workspace/generated.js';
import { isRuntimeFile, isSettingsFile } from '../../workspace/layout.js';
import { planEntry } from '../../outbox-code/node/entry.js';
import { findEntry } from '../../workspace/entry.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { findRange } from '../../workspace/ranges.js';
import { findIn } from '../../workspace/style-tools.js';
import { joinPath } from '../../workspace/paths.js';
import { version } from '../../workspace/package.js';
import { toLintedText } from '../../workspace/eslint.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Project } from '../project.js';
import { withOwnValues } from './own-values.js';
import { renderAgain } from './render.js';
import { insertsAtCommit, withoutInsertsAtCommit } from '../../outbox-code/node/settings.js';
import { planSymfonyWiring } from './symfony-wiring.js';

/** What brings the generated code of one service up to date. */
export interface UpdatePlan {
  readonly changes: readonly Change[];
  /** The record as it is when the changes are made. */
  readonly generated: GeneratedCode;
  /** Conflicts, and what was left alone. */
  readonly reasons: readonly Reason[];
}

interface UpdateWishes {
  readonly overwrite?: boolean;
}

/** A generated file in its three states, with LF; null: it is not there. */
interface States {
  readonly file: string;
  /** As it was written. */
  readonly base: string | null;
  readonly yours: string | null;
  /** As it would be written today. */
  readonly theirs: string | null;
}

interface FileUpdate {
  /** What the file becomes; missing: it stays. */
  readonly after?: string | null;
  /** What the next update starts from; missing: there is no such file to follow. */
  readonly base?: string;
  readonly note?: 'deleted' | 'not-recorded' | 'not-needed' | 'runtime-edited' | 'runtime-overwritten';
}

/** Merges what a service has made of its generated code with the templates of today. */
export async function planUpdate(
  context: Project,
  service: ServiceConfig,
  generated: GeneratedCode,
  { overwrite = false }: UpdateWishes = {},
): Promise<UpdatePlan> {
  const { workspace } = context;
  const rendered = new Map(
    (await formatNewFiles(workspace, renderAgain(context, service, generated))).map(({ file, content }) => [
      file,
      content,
    ]),
  );
  const recorded = new Map([...generated.files].map(([name, text]) => [joinPath(service.outbox, name), text]));
  // A file of its own that starts recovery has no template, and is the team's.
  recorded.delete(findCodeFile(workspace, service, 'recovery') ?? '');
  const [changes, files, notes]: [
    Change[],
    Map<string, string>,
    { readonly file: string; readonly note: FileUpdate['note'] }[],
  ] = [[], new Map(), []];
  const conflicts: Reason[] = [];
  for (const file of [...new Set([...rendered.keys(), ...recorded.keys()])].sort()) {
    const before = workspace.read(file);
    const states = {
      file,
      base: recorded.get(file) ?? null,
      yours: before === null ? null : withLf(before),
      theirs: rendered.get(file) ?? null,
    };
    const { base, note, ...step } = isRuntimeFile(service, file)
      ? replace(states, overwrite)
      : await bringUp(workspace, states);
    let { after } = step;
    // A patch by hand may read its rows before the commit, so an update does not turn this on.
    if (isSettingsFile(file) && after != null && before !== null && !insertsAtCommit(before))
      after = withoutInsertsAtCommit(after);
    if (after !== undefined)
      changes.push({ file, before, after: after === null ? null : withLineEndsOf(before, after) });
    if (base !== undefined) files.set(path.posix.relative(service.outbox, file), base);
    if (note !== undefined) notes.push({ file, note });
    conflicts.push(
      ...conflictLines(after ?? before ?? '').map((line) => ({
        code: 'conflict',
        message: `${file}:${line} was changed by you and by the template. Keep what you need of both, and take the markers out.`,
      })),
    );
  }
  const wiring =
    platformOf(service) === 'symfony'
      ? planSymfonyWiring({ workspace, service, tables: tablesOf(context.config, generated) }, generated)
      : { changes: [], problems: [] };
  return {
    changes: [...(await formatNewChanges(workspace, changes)), ...wiring.changes, ...planLentBus(workspace, service)],
    generated: {
      ...generated,
      version: version(),
      tables: tablesOf(context.config, generated),
      files,
    },
    reasons: [...conflicts, ...toReasons(notes), ...wiring.problems, ...missingPublishers(workspace, service)],
  };
}

/** In a bundle, a shared library gets Nest's bus only from a service that has loaded it. */
function planLentBus(workspace: Workspace, service: ServiceConfig): readonly Change[] {
  const hasBus = (outbox: string): boolean => findIn(workspace, `${outbox}/buses`, ['nest.ts', 'nest.js']) !== null;
  const isWanted = libraryOutboxes(workspace).some(hasBus) && findEntry(workspace, service) !== null;
  return isWanted && findRange(workspace, service.root, '@nestjs/microservices') !== null
    ? planEntry(workspace, service, [{ stem: 'buses/nest', names: ['nestBus'] }])
    : [];
}

/** `update` adds route files to the relay's whitelist, but only `relay` adds publishers. */
function missingPublishers(workspace: Workspace, service: ServiceConfig): readonly Reason[] {
  const text = readCodeFile(workspace, service, 'relay/publishers');
  if (text === null) return [];
  const served = publishersIn(text).map((name) => publishers[name].transport);
  const shipped = relayTransports.map((name) => publishers[name].transport);
  return readRouteFiles(workspace, service)
    .filter(({ transport }) => transport !== null && shipped.includes(transport) && !served.includes(transport))
    .map(({ file, transport }) => ({
      code: 'publisher-missing',
      message: `'${file}' needs a publisher for '${transport ?? ''}', and the relay does not start without one. Run 'outboxify relay --service ${shellWord(service.name)} --write'.`,
    }));
}

/** A file of the runtime is never merged. */
function replace({ file, base, yours, theirs }: States, overwrite: boolean): FileUpdate {
  const next = theirs === null ? {} : { base: theirs };
  if (yours === null) return theirs === null ? {} : { ...next, after: theirs };
  if (theirs !== null && isSameCode(file, yours, theirs)) return next;
  if (base !== null && isAsRecorded(file, base, yours))
    return theirs !== null && !/\.(?:[jt]s|php)$/.test(file) && isAsRecorded(file, base, theirs)
      ? next
      : { ...next, after: theirs };
  if (overwrite) return { ...next, after: theirs, note: 'runtime-overwritten' };
  return { ...(base === null ? {} : { base }), note: 'runtime-edited' };
}

async function bringUp(workspace: Workspace, { file, base, yours, theirs }: States): Promise<FileUpdate> {
  const isSame = (one: string, other: string): boolean => isSameCode(file, one, other);
  const lint = async (text: string): Promise<string> => {
    const content = toLintedText(workspace, file, text);
    return content === text ? text : ((await formatNewFiles(workspace, [{ file, content }]))[0]?.content ?? content);
  };
  if (theirs === null) {
    if (yours === null || base === null) return {};
    return isUnedited({ workspace, file }, base, yours) ? { after: null } : { note: 'not-needed' };
  }
  if (isWhitelist(file))
    return yours !== null && isUnedited({ workspace, file }, theirs, yours)
      ? { base: theirs }
      : { after: await lint(theirs), base: theirs };
  if (yours === null) {
    if (base === null) return { after: theirs, base: theirs };
    return isSame(base, theirs) ? { base } : { base: theirs, note: 'deleted' };
  }
  if (isSame(yours, theirs)) return { base: theirs };
  if (base === null) return { note: 'not-recorded' };
  if (isSame(base, theirs) || conflictLines(yours).length > 0) return { base };
  const own = withOwnValues(file, { base, yours, theirs });
  if (isUnedited({ workspace, file }, own.base, yours)) return { after: await lint(own.theirs), base: theirs };
  const start = await formattedLike(workspace, { file, text: own.base, yours });
  // In a file that has ESLint's fixes, they are not edits, so the other two sides get them too.
  const hasFixes = (await lint(yours)) === yours;
  return {
    after: mergeTexts({
      ...own,
      file,
      base: hasFixes ? await lint(start) : start,
      theirs: hasFixes ? await lint(own.theirs) : own.theirs,
      label: `outboxify ${version()}`,
    }),
    base: theirs,
  };
}

/** A text as the project's formatter writes it today, if it has written the file of the service, too: what it alone has changed is no edit. */
async function formattedLike(
  workspace: Workspace,
  { file, text, yours }: { readonly file: string; readonly text: string; readonly yours: string },
): Promise<string> {
  const [formatted, own] = await formatNewFiles(workspace, [
    { file, content: text },
    { file, content: yours },
  ]);
  return own?.content === yours ? (formatted?.content ?? text) : text;
}

const explanations: Readonly<Record<NonNullable<FileUpdate['note']>, string>> = {
  deleted:
    "has been deleted or moved, and its template has changed since. 'outboxify relay' or 'outboxify migration' generates it again; where the whole folder has moved, name it as 'outbox' of the service in outboxify.json.",
  'runtime-edited':
    "has been edited, and an update replaces the runtime whole. Save what you need of the edit, then run 'outboxify update --overwrite --write'.",
  'runtime-overwritten': 'has edits, which this update overwrites.',
  'not-recorded': 'was written or replaced by somebody else, and differs from the template. It is left as it is.',
  'not-needed':
    'is not part of the generated code any more. It has edits of yours, so it stays: delete it when nothing needs it.',
};

function toReasons(notes: readonly { readonly file: string; readonly note: FileUpdate['note'] }[]): readonly Reason[] {
  return notes.flatMap(({ file, note }) =>
    note === undefined ? [] : [{ code: note, message: `'${file}' ${explanations[note]}` }],
  );
}
