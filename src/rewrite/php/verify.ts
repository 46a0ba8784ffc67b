import { analyse } from '../../analysis/analyse.js';
import type { Analysis } from '../../analysis/analysis.js';
import { bearsCopies, isForOutbox, type Finding, type Stage, type Subscriber } from '../../core/finding.js';
import type { Reason } from '../../core/outcome.js';
import { lineOf } from '../../frontends/php/syntax.js';
import { lintPhp } from '../../workspace/php-lint.js';
import type { Change } from '../../workspace/sink.js';
import type { RefusalCode } from '../reasons.js';
import { isPhp } from '../supported.js';
import { changed, difference, subscriberKey, type Promised, type Proof, type ProofInput } from '../verify.js';
import { findAll, isCall, nameOf } from './source/nodes.js';
import { parseFile } from './source/project.js';

/** Verifies a PHP rewrite in memory: it parses, passes `php -l`, loses no call, and a scan shows what was promised. */
export function provePhp({ workspace, config, before, changes, promised }: ProofInput): Proof {
  const { problem, isLinted } = checkSyntax(changes);
  const failure = problem ?? findLostCall(changes, promised);
  if (failure !== null) return { problems: [failure], analysis: null, typesChecked: false };
  const analysis = analyse(changed(workspace, changes), config);
  const differs =
    promised.kind === 'handler'
      ? handlerDifference(before, analysis, promised.findings, promised.stage)
      : subscriberDifference(before, analysis, promised.subscriber);
  return { problems: differs === null ? [] : [reason('scan-differs', differs)], analysis, typesChecked: isLinted };
}

function reason(code: RefusalCode, message: string): Reason {
  return { code, message };
}

/** Looks for a syntax error that the changes bring. `isLinted`: PHP itself has accepted each file. */
export function checkSyntax(changes: readonly Change[]): {
  readonly problem: Reason | null;
  readonly isLinted: boolean;
} {
  let isLinted = true;
  for (const { file, before, after } of changes) {
    if (after === null || !isPhp(file)) continue;
    const tree = parseFile(file, after);
    const [error] = tree.errors.slice(before === null ? 0 : parseFile(file, before).errors.length);
    if (error !== undefined)
      return {
        problem: reason('syntax-error', `'${file}' would not parse at line ${lineOf(tree, error.start)}.`),
        isLinted: false,
      };
    const lint = lintPhp(after);
    // The PHP on the PATH may be older than the project's.
    if (lint?.error != null && lintPhp(before ?? '')?.error === null)
      return { problem: reason('syntax-error', `'php -l' would reject '${file}': ${lint.error}.`), isLinted: false };
    isLinted &&= lint?.error === null;
  }
  return { problem: null, isLinted };
}

function findLostCall(changes: readonly Change[], promised: Promised): Reason | null {
  if (promised.kind === 'handler' && promised.stage === 'outbox-only') return null;
  for (const { file, before, after } of changes) {
    if (before === null || after === null || !isPhp(file)) continue;
    const [old = [], kept = []] = [before, after].map((text) => {
      const tree = parseFile(file, text);
      // `publishThrough` names the method that it calls.
      const named = [...text.matchAll(/->publishThrough\([^,]+, '(\w+)'/g)].map(([, name = '']) => name);
      return [...findAll([tree.root], isCall).map((call) => nameOf(tree, call)), ...named].filter((name) =>
        /^\w*$/.test(name),
      );
    });
    const count = (names: readonly string[], name: string): number => names.filter((each) => each === name).length;
    const lost = old.find((name) => count(kept, name) < count(old, name));
    if (lost !== undefined)
      return reason(
        'call-lost',
        `A call of '${lost}' would be gone, which is a fault of outboxify. Rewrite this by hand, and report it.`,
      );
  }
  return null;
}

function handlerDifference(
  before: Analysis,
  after: Analysis,
  findings: readonly Finding[],
  stage: Stage,
): string | null {
  const handler = findings[0]?.handler;
  if (handler === undefined) return null;
  const isOwn = (finding: Finding): boolean =>
    finding.handler.file === handler.file && finding.handler.name === handler.name;
  const own = after.result.findings.filter((finding) => isOwn(finding) && isForOutbox(finding));
  const wrong = own.find((finding) => finding.stage !== stage);
  if (wrong !== undefined)
    return `'${handler.name}' would be at '${wrong.stage}' and not at '${stage}' (publish in ${wrong.publish.file}:${wrong.publish.line}).`;
  if (stage === 'dual-publish' && own.length === 0) return `'${handler.name}' would no longer be found.`;
  return othersDifference(before, after, isOwn) ?? difference(...subscriberKeys(before, after, () => false));
}

function subscriberDifference(before: Analysis, after: Analysis, { file, name }: Subscriber): string | null {
  const isOwn = (other: { readonly file: string; readonly name: string }): boolean =>
    other.file === file && other.name === name;
  const own = after.result.subscribers.filter(isOwn);
  if (own.length === 0 || !own.every(bearsCopies)) return `'${name}' would not be found behind its inbox.`;
  const others = difference(...subscriberKeys(before, after, isOwn));
  if (others !== null) return `Another subscriber would change: ${others}.`;
  return othersDifference(before, after, ({ handler }) => isOwn(handler));
}

export function subscriberKeys(
  before: Analysis,
  after: Analysis,
  isOwn: (subscriber: Subscriber) => boolean,
): readonly [readonly string[], readonly string[]] {
  const keys = ({ result }: Analysis): readonly string[] =>
    result.subscribers.filter((each) => !isOwn(each)).map(subscriberKey);
  return [keys(before), keys(after)];
}

const STAGES: readonly Stage[] = ['legacy', 'dual-publish', 'outbox-only'];

/**
 * Returns what gets worse for another handler. A function that runs inside the new scope, or calls it, may change its kind or
 * advance with it; none may appear as a new legacy dual write or fall back.
 */
function othersDifference(before: Analysis, after: Analysis, isOwn: (finding: Finding) => boolean): string | null {
  const keyOf = ({ handler, publish }: Finding): string =>
    `${handler.file} ${handler.name} ${publish.destination ?? ''}`;
  const earliest = new Map<string, number>();
  for (const finding of before.result.findings)
    earliest.set(keyOf(finding), Math.min(earliest.get(keyOf(finding)) ?? Infinity, STAGES.indexOf(finding.stage)));
  const worse = after.result.findings.find(
    (finding) =>
      !isOwn(finding) && isForOutbox(finding) && STAGES.indexOf(finding.stage) < (earliest.get(keyOf(finding)) ?? 1),
  );
  return worse === undefined
    ? null
    : `Another handler would change: '${worse.handler.name}' would be at '${worse.stage}' for its publish in ${worse.publish.file}:${worse.publish.line}.`;
}
