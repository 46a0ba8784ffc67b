import { UsageError } from '../../core/errors.js';
import type { Finding, SafePublish, Subscriber } from '../../core/finding.js';
import type { ScanResult } from '../../core/report.js';
import { isAt } from '../../core/subject.js';
import { ruleIds } from './rules.js';
import { namesOfFinding, didYouMean, lookUp, type Names } from '../../core/look-up.js';

/** What a person asks about: at least one of the lists is not empty. */
export interface Subject {
  readonly findings: readonly Finding[];
  /** Publishes of a function of this name that were looked at and are no finding. */
  readonly safe: readonly SafePublish[];
  readonly subscribers: readonly Subscriber[];
}

type Source = Pick<ScanResult, 'findings' | 'safe' | 'subscribers'>;

/** Returns the findings, safe publishes and subscribers that the argument names. */
export function findSubject(source: Source, asked: string): Subject {
  const { findings, safe, subscribers } = source;
  const names = new Map<object, Names>();
  for (const each of findings) names.set(each, namesOfFinding(asked, each));
  for (const each of safe) {
    const { file = each.file, name } = each.handler ?? {};
    names.set(each, { file, name, isAt: isAt(asked, each, each.handler === null ? [] : [each.handler]) });
  }
  for (const each of subscribers) names.set(each, { file: each.file, name: each.name, isAt: isAt(asked, each) });
  const found = new Set(lookUp([...names], asked, ([, each]) => each).map(([candidate]) => candidate));
  if (found.size === 0) throw unknownSubject(source, asked);
  const isFound = (each: object): boolean => found.has(each);
  return { findings: findings.filter(isFound), safe: safe.filter(isFound), subscribers: subscribers.filter(isFound) };
}

/** What to say when nothing has that name, with the names that are near. */
export function unknownSubject({ findings, safe, subscribers }: Source, asked: string): UsageError {
  const candidates = [
    ...[...findings, ...safe].flatMap(({ handler }) => handler ?? []),
    ...subscribers,
    ...ruleIds().map((name) => ({ name })),
  ];
  return new UsageError(`No finding, handler, subscriber or rule is called '${asked}'.`, {
    code: 'unknown-subject',
    hint: `${didYouMean(asked, candidates)}'outboxify scan' lists the handlers and ids.`,
  });
}
