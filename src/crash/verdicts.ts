// Chooses the kills for each message, and gives it its verdict.
import type { Aftermath, Probe } from './judge.js';
import { tryProbes, type KillSettings } from './kills.js';
import type { LearnedPair } from './record.js';

export type Verdict = 'lost' | 'recovered' | 'doubled' | 'phantom' | 'cannot-tell';

export interface Judgement {
  readonly verdict: Verdict;
  /** What the kills have shown, without a value of the message. */
  readonly reason: string;
  /** The script has not reached the point again. */
  readonly isUnreached?: boolean;
  /** The tables of each earlier commit behind which a kill leaves no message. */
  readonly stopsHalfway?: readonly string[];
}

export interface JudgeSettings extends KillSettings {
  /** Returns how long a message may take. */
  readonly waitFor: (pair: LearnedPair) => number;
  /** The earlier commits that hold an id of a message are killed too. */
  readonly isThorough: boolean;
}

export async function judgePairs(
  pairs: readonly LearnedPair[],
  settings: JudgeSettings,
): Promise<ReadonlyMap<LearnedPair, Judgement>> {
  const main = pairs.map((pair) => ({ pair, point: pair.early ?? pair.anchor, waitMs: settings.waitFor(pair) }));
  const outcomes = await tryProbes(main, settings);
  const judgements = new Map(main.map((probe) => [probe.pair, judge(probe, outcomes.get(probe))]));
  // Where nothing sends a message again, nothing sends it twice.
  const arriving = main.filter(({ pair }) => judgements.get(pair)?.verdict === 'recovered');
  // A second copy takes about as long as the first did, but a job has to come back first.
  const waitForCopy = (probe: Probe): number =>
    probe.pair.publish.unit?.kind === 'job'
      ? probe.waitMs
      : Math.min(probe.waitMs, 3 * (outcomes.get(probe)?.arrivedAfterMs ?? 0) + 8_000);
  const further = [
    ...arriving.map((probe) => ({ pair: probe.pair, point: probe.pair.atPublish, waitMs: waitForCopy(probe) })),
    ...arriving.flatMap((probe) => (probe.pair.removal === null ? [] : { ...probe, point: probe.pair.removal })),
    ...(settings.isThorough ? arriving : []).flatMap((probe) =>
      probe.pair.halfway.map((point) => ({ ...probe, point })),
    ),
  ];
  for (const [probe, outcome] of await tryProbes(further, settings)) {
    const known = judgements.get(probe.pair);
    if (known !== undefined && known.verdict !== 'lost' && outcome?.hasIds === true)
      judgements.set(probe.pair, amend(known, probe, outcome));
  }
  for (const { pair } of settings.isThorough ? [] : arriving) {
    const known = judgements.get(pair);
    if (known !== undefined && pair.halfway.length > 0)
      judgements.set(pair, { ...known, reason: `${known.reason}; only --thorough kills behind its earlier commits` });
  }
  return judgements;
}

export const toSeconds = (ms: number): string => `${Number((ms / 1_000).toFixed(1))} s`;

function judge(probe: Probe, outcome: Aftermath | null | undefined): Judgement {
  const { pair } = probe;
  const unknown = (reason: string): Judgement => ({ verdict: 'cannot-tell', reason });
  if (outcome == null)
    return {
      ...unknown('the script did not reach this point again'),
      isUnreached: pair.anchor.step.unit !== undefined,
    };
  if (!outcome.hasIds) return unknown('the killed run had other statements or fields than the recorded one');
  const { arrivedAfterMs, copies } = outcome;
  if (pair.early !== null) {
    if (copies === 0) return unknown('it is stored before its write commits, and a kill between the two left neither');
    if (outcome.hasCommitted)
      return unknown('it is sent before its write commits, but that write committed all the same');
    if (outcome.retry?.hasEnded === false)
      return unknown('it is sent before its write commits, and its job has not run again');
    const verb = probe.point.step.type === 'publish' ? 'sent' : 'stored';
    return { verdict: 'phantom', reason: `${verb} before its write commits: it arrived, and the write did not` };
  }
  if (arrivedAfterMs !== null) {
    const reason = `published ${arrivedAfterMs === 0 ? 'by the end of' : `${toSeconds(arrivedAfterMs)} after`} the restart`;
    return copies > 1 ? { verdict: 'doubled', reason: `${reason}, ${copies} times` } : { verdict: 'recovered', reason };
  }
  const reason = `not published within ${toSeconds(probe.waitMs)} of the restart`;
  if (outcome.retry?.hasEnded === false) return unknown(`${reason}, but its job has not run again either`);
  if (pair.isGuess) return unknown(`${reason}, but a timer or a sweep sends it, perhaps for another request`);
  if (pair.isStored && pair.anchor.step.isTest === true)
    return unknown(`${reason}, but recovery may be off, since NODE_ENV or APP_ENV is 'test'`);
  return { verdict: 'lost', reason };
}

function amend(known: Judgement, { pair, point, waitMs }: Probe, outcome: Aftermath): Judgement {
  const { step } = point;
  if (point === pair.removal) {
    const reason = `its relay deletes the row first, and a kill there left it unpublished for ${toSeconds(waitMs)}`;
    return outcome.arrivedAfterMs === null ? { verdict: 'lost', reason } : known;
  }
  if (step.type === 'commit') {
    const tables = [...new Set(step.writes.map(({ table }) => table))].join(', ');
    return outcome.arrivedAfterMs === null
      ? { ...known, stopsHalfway: [...(known.stopsHalfway ?? []), tables] }
      : known;
  }
  const isNewMessage = outcome.arrivedAfterMs === null && outcome.retry?.hasPublished === true;
  if (outcome.copies < 2 && !isNewMessage) return known;
  const how = isNewMessage ? 'its job ran again and sent one with new ids' : 'a second copy followed';
  return { ...known, verdict: 'doubled', reason: `${known.reason}; after a kill behind the publish, ${how}` };
}
