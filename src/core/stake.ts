// What the loss of a message costs, as far as the code tells. It orders the findings, and decides which are offered for a rewrite.
import type { Finding } from './finding.js';
import { describeIgnored } from './ignore-comment.js';
import type { Place } from './place.js';
import { describeWarning } from './warning.js';

/** A fact that makes a loss costlier, or cheaper, than most. Its place is that of the subscriber, or of the sweep. */
export interface Stake extends Place {
  /** `stuck`: the write sets a state that the message's subscriber changes. `repeated`: a scheduled task sends the same job. */
  readonly kind: 'stuck' | 'repeated';
  readonly text: string;
}

const RANKS = { stuck: 0, other: 1, repeated: 2, warning: 3, ignored: 4 } as const;

/** Returns the place of a handler among others, by its costliest finding. Lower comes first. A rewrite does not raise it. */
export function rankOf(findings: readonly Finding[]): number {
  const ranks = findings.map(({ ignored, warning, stake }) =>
    ignored !== undefined ? RANKS.ignored : warning !== undefined ? RANKS.warning : RANKS[stake?.kind ?? 'other'],
  );
  return ranks.length === 0 ? RANKS.other : Math.min(...ranks);
}

/** Returns the findings in the order of a report: errors by their stake, and then the others. Those of one handler stay together. */
export function byStake(findings: readonly Finding[]): readonly Finding[] {
  const rank = (own: readonly Finding[]): number => {
    const errors = own.filter(({ severity }) => severity === 'error');
    return errors.length > 0 ? rankOf(errors) : Math.max(RANKS.warning, rankOf(own));
  };
  const handlers = Map.groupBy(
    findings,
    ({ handler }) => `${handler.file}:${handler.span.start}:${handler.title ?? ''}`,
  );
  return [...handlers.values()].toSorted((one, other) => rank(one) - rank(other)).flat();
}

/** Returns the one line that says why a finding stands where it does, if there is anything to say. */
export function describeStake({ ignored, warning, stake, severity }: Finding): string | undefined {
  if (ignored !== undefined) return describeIgnored(ignored);
  if (warning !== undefined) return describeWarning(warning);
  return severity === 'error' ? stake?.text : undefined;
}

/** Whether a finding is rewritten only by name: its owner has left it, or its broker would not keep the message. */
export function isLeftOut({ ignored, warning }: Finding): boolean {
  return ignored !== undefined || warning?.reason === 'not-kept';
}
