import { UsageError } from '../../core/errors.js';
import { listAllFindings } from '../../core/finding.js';
import { invocation } from '../../core/invocation.js';
import type { Protection } from '../../core/outcome.js';
import { lineIn } from '../../core/place.js';
import { OUTBOX_SCOPE_NAMES } from '../../core/scope-names.js';
import { matchRecord, type Target } from '../../prove/match.js';
import type { TraceRecord } from '../../prove/record.js';
import type { Locate } from '../../workspace/source-maps.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { ReadProject } from '../facts.js';
import { didYouMean, lookUp } from '../../core/look-up.js';

/** A handler that gets a line of the result. */
export interface Subject extends Target {
  readonly label: string;
  readonly findingIds: readonly string[];
  /** It stores its event without a scope, so there is nothing to switch off. */
  readonly isExplicit: boolean;
  readonly hasEvent: boolean;
  /** Set for a scope of one write or an outbox event. */
  readonly protection?: Protection | undefined;
}

/** Returns the handlers that store an event. */
export function findSubjects(workspace: Workspace, { analysis: { result }, facts }: ReadProject): readonly Subject[] {
  const functions = [...result.findings, ...result.safe].flatMap(({ handler }) => handler ?? []);
  const withEvents = listAllFindings(result).flatMap(({ event, handler }) => (event === undefined ? [] : handler));
  return facts.handlers
    .filter((handler) => [handler, ...handler.findings].some(({ stage }) => stage !== 'legacy'))
    .map(({ file, line, name, label, events, findings, protection }) => {
      const text = workspace.read(file) ?? '';
      const { start = 0, end = 0 } = functions.find((each) => each.file === file && each.line === line)?.span ?? {};
      const lastLine = lineIn(text, end);
      const stored = (result.stored ?? []).filter(
        (each) => each.file === file && line <= each.line && each.line <= lastLine,
      );
      const hasEvent = withEvents.some((each) => each.file === file && each.line === line);
      return {
        file,
        line,
        lastLine,
        name,
        label,
        events: [...events, ...stored.flatMap(({ type }) => type ?? [])],
        findingIds: findings.map(({ id }) => id),
        protection,
        hasEvent,
        isExplicit:
          !hasEvent &&
          !/\balsoSends\b/.test(text.slice(start, end)) &&
          /\bstore(?:All)?\(/.test(text.slice(start, end)) &&
          !OUTBOX_SCOPE_NAMES.some((each) => text.includes(each)),
      };
    });
}

/** Returns the handlers that the user has named, or all. */
export function chooseSubjects(all: readonly Subject[], names: readonly string[]): readonly Subject[] {
  if (all.length === 0)
    throw new UsageError('No handler is rewritten here, so there is nothing to prove.', {
      code: 'nothing-to-prove',
      hint: `Run '${invocation} rewrite <handler> --to dual-publish --write' first, or check out the branch of a rewrite.`,
    });
  return names.length === 0 ? all : [...new Set(names.flatMap((name) => findNamed(all, name)))];
}

function findNamed(all: readonly Subject[], given: string): readonly Subject[] {
  const [, inFile, atLine] = /^(?:\.\/)?(.+):(\d+)$/.exec(given) ?? [];
  const found = lookUp(all, given, ({ file, name, findingIds, line, lastLine }) => ({
    file,
    name,
    ids: findingIds,
    isAt: file === inFile && line <= Number(atLine) && Number(atLine) <= lastLine,
  }));
  if (found.length > 0) return found;
  throw new UsageError(`No rewritten handler is called '${given}'.`, {
    code: 'unknown-handler',
    hint: `${didYouMean(given, all)}'${invocation} status' lists the handlers.`,
  });
}

/** Returns what finds the handler of a record. A scope that matches none becomes a subject of its own, so it is still compared. */
export function createMatcher(
  workspace: Workspace,
  all: readonly Subject[],
  locate: Locate,
): (record: TraceRecord) => Subject {
  const known = new Map<string, Subject>();
  const isSource = createSourceTest(workspace);
  return (record) =>
    known.getOrInsertComputed(`${record.site} ${record.caller}`, () => {
      const place = locate(record.site);
      const name = `the scope at ${place.file}:${place.line}`;
      const other = {
        ...place,
        name,
        label: name,
        lastLine: place.line,
        events: record.events,
        findingIds: [],
        isExplicit: false,
        hasEvent: false,
      };
      return matchRecord(all, record, place, isSource(place.file)) ?? known.getOrInsertComputed(name, () => other);
    });
}

/** Returns what tells a source file of the project from a compiled one. */
export function createSourceTest(workspace: Workspace): (file: string) => boolean {
  const files = new Set(workspace.files());
  return (file) => files.has(file) && !/(?:^|\/)(?:dist|build|out)\//.test(file);
}
