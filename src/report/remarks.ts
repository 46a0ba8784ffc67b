import { shellWord } from '../core/invocation.js';
import type { ScanResult } from '../core/report.js';
import { stackSentence, type StacksSeen } from '../core/stacks.js';
import { count } from './figures.js';
import { partialCommitSentence } from './partial-commits.js';

/** How many of one kind are named; the rest is counted. */
const shown = 5;

/** What a reader has to know before the figures mean anything: what was not read, what belongs to others, and what a scope leaves open. One sentence each. */
export function remarksOf({
  findings,
  unread,
  beside,
  stacks,
  safe,
  unresolved,
  subscribers,
}: Pick<
  ScanResult,
  'findings' | 'unread' | 'beside' | 'stacks' | 'safe' | 'unresolved' | 'subscribers'
>): readonly string[] {
  const remarks = stackRemarks(stacks, safe.length + unresolved.length > 0);
  const imports = unread.slice(0, shown).map(({ file, line, hint }) => `${file}:${line}: ${hint}`);
  remarks.push(...imports);
  if (unread.length > shown)
    remarks.push(
      `${count(unread.length - shown, 'more import')} could not be followed: see 'unresolved' in --format json.`,
    );
  if (beside !== null && beside.findings > 0) {
    remarks.push(
      `${count(beside.findings, 'dual write')} in imported code outside this folder ${beside.findings === 1 ? 'is' : 'are'} not shown here: outboxify scan --cwd ${shellWord(beside.root)}`,
    );
  }
  return [...remarks, ...subscriberRemarks(subscribers), ...partialCommitRemarks({ findings, safe })];
}

function subscriberRemarks(subscribers: ScanResult['subscribers']): readonly string[] {
  const sentences = subscribers.flatMap(({ file, line, unread, idempotent }) =>
    unread === undefined || idempotent !== undefined
      ? []
      : `${file}:${line}: This subscriber cannot be read. ${unread}`,
  );
  const rest = sentences.length - shown;
  const more =
    rest > 0 ? [`${count(rest, 'more subscriber')} cannot be read: see 'subscribers' in --format json.`] : [];
  return [...sentences.slice(0, shown), ...more];
}

function partialCommitRemarks({ findings, safe }: Pick<ScanResult, 'findings' | 'safe'>): readonly string[] {
  const sentences = new Set(
    [...findings, ...safe].flatMap(({ handler, partialCommits }) =>
      handler === null || partialCommits === undefined ? [] : partialCommitSentence(handler, partialCommits),
    ),
  );
  const rest = sentences.size - shown;
  const more = rest > 0 ? [`So can ${count(rest, 'more handler')}: see 'partialCommits' in --format json.`] : [];
  return [...[...sentences].slice(0, shown), ...more];
}

function stackRemarks({ hasOrm, unsupported, supported }: StacksSeen, hasPublish: boolean): string[] {
  if (unsupported.length > 0)
    return unsupported.map(
      (stack) => `${hasOrm ? '' : 'No supported ORM was found. '}${stackSentence(stack, supported)}`,
    );
  if (hasOrm || !hasPublish) return [];
  return [
    `No ORM was found. Supported: ${supported.join(', ')}. Other writes are not seen, so no publish is known to be safe: list your write functions under 'writers' in outboxify.json.`,
  ];
}
