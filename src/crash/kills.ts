// Kills the service at each point, and waits for the messages.
import type { Commit, Publish } from './events.js';
import { readAftermath, type Aftermath, type Kill, type Probe } from './judge.js';
import { onNewEvents, settle, type Recording } from './record.js';
import { now, type ObservedService } from './service.js';

export interface KillSettings {
  readonly service: ObservedService;
  readonly recording: Recording;
  readonly onKill: (probe: Probe, isAlone: boolean) => void;
  readonly onWait: (messages: number, waitMs: number) => void;
}

/** Null if the script has not reached the point. */
export type Outcomes = ReadonlyMap<Probe, Aftermath | null>;

/** Most recoveries come this soon. One that does cannot be due to the script's next run. */
const promptMs = 3_000;

/** Lets the kills share one wait, and then repeats alone, after a reset, each whose result another may have changed. */
export async function tryProbes(probes: readonly Probe[], settings: KillSettings): Promise<Outcomes> {
  const groups = groupByPoint(probes);
  const repeatable = groups.filter((group) => group.every(({ pair }) => pair.isRepeatable));
  const outcomes = new Map(await runRound(repeatable, settings, false));
  const isInDoubt = (probe: Probe): boolean => needsRepeat(probe, outcomes.get(probe), repeatable.length === 1);
  for (const group of groups.filter((each) => each.some(isInDoubt))) {
    await settings.service.startAfresh();
    if (repeatable.includes(group)) await runOnce(settings);
    for (const [probe, outcome] of await runRound([group], settings, true))
      outcomes.set(
        probe,
        outcome ?? (outcomes.get(probe)?.arrivedAfterMs == null ? null : outcomes.get(probe)) ?? null,
      );
  }
  return outcomes;
}

function groupByPoint(probes: readonly Probe[]): readonly (readonly Probe[])[] {
  const toKey = ({ pair, point }: Probe): string => `${pair.isRepeatable} ${point.nth} ${point.step.key}`;
  return [...Map.groupBy(probes, toKey).values()];
}

function needsRepeat({ pair, point }: Probe, outcome: Aftermath | null | undefined, wasAlone: boolean): boolean {
  if (outcome == null) return true;
  if (wasAlone || point.step.type === 'publish') return false;
  if (outcome.isDoubtful || !outcome.hasIds) return true;
  // A later kill can hit the relay or the job that was about to send the message, and a job of an earlier run can take the kill.
  const mayBeDisturbed = pair.isStored || pair.isGuess || outcome.retry?.hasEnded === false || point.nth > 1;
  return outcome.arrivedAfterMs === null && mayBeDisturbed;
}

/** A repeatable point was counted in the script's second run, so a reset is followed by one without a kill. */
async function runOnce({ service, recording }: KillSettings): Promise<void> {
  if (service.commands.reset === undefined) return;
  const from = service.events.length;
  const script = service.startScript();
  await service.finish(script);
  await settle(service, from, recording.tailMs + 500);
  await service.kill(script.number);
}

async function runRound(
  groups: readonly (readonly Probe[])[],
  settings: KillSettings,
  isAlone: boolean,
): Promise<Outcomes> {
  const { service } = settings;
  const kills = new Map<Probe, Kill>();
  const read = (probe: Probe): Aftermath | null => {
    const kill = kills.get(probe);
    return kill === undefined ? null : readAftermath(probe, kill, service.events);
  };
  const hasArrived = (probe: Probe): boolean => read(probe)?.arrivedAfterMs !== null;
  let last: Kill | null = null;
  for (const group of groups) {
    for (const probe of group.slice(0, 1)) settings.onKill(probe, isAlone);
    if (last !== null) last.nextRunAt = Math.min(last.nextRunAt, now());
    const kill = await strike(group, settings);
    if (kill === null) continue;
    last = kill;
    for (const probe of group) kills.set(probe, kill);
    // A second copy needs no such certainty, unless only the time can tell it from the next run's message.
    const expected = group.filter(
      ({ pair, point }) => pair.isStored && (point.step.type === 'commit' || !pair.hasNewIds),
    );
    await service.until(
      onNewEvents(service, () => expected.every(hasArrived)),
      promptMs,
    );
    await settle(service, service.events.length, 150);
  }
  const isOpen = (probe: Probe): boolean => {
    const outcome = read(probe);
    const awaitsMessage =
      (probe.point.step.type === 'commit' || expectsCopy(probe)) && outcome?.arrivedAfterMs === null;
    return outcome?.hasIds === true && (awaitsMessage || outcome.retry?.hasEnded === false);
  };
  const open = [...kills.keys()].filter(isOpen);
  const since = last?.restartedAt ?? now();
  if (open.length > 0) settings.onWait(open.length, Math.max(...open.map(({ waitMs }) => waitMs)));
  for (const probe of open)
    await service.until(
      onNewEvents(service, () => !isOpen(probe)),
      since + probe.waitMs - now(),
    );
  // A second copy may follow.
  if (kills.size > 0) await settle(service, service.events.length, 1_000);
  return new Map(groups.flat().map((probe) => [probe, read(probe)]));
}

/** What has stored a message may send it again after a kill behind its publish. */
function expectsCopy({ pair }: Probe): boolean {
  return pair.isStored && pair.early === null;
}

/** Runs the script until the process dies at the group's point, and starts that process again. */
async function strike([probe]: readonly Probe[], { service, recording }: KillSettings): Promise<Kill | null> {
  if (probe === undefined) return null;
  const from = service.events.length;
  const findFatal = (): Commit | Publish | undefined =>
    service.events
      .slice(from)
      .filter((event) => event.type === 'commit' || event.type === 'publish')
      .find(({ isFatal }) => isFatal);
  service.arm({ key: probe.point.step.key, nth: probe.point.nth });
  const script = service.startScript();
  await service.until(() => findFatal() !== undefined || script.ending() !== null, 5 * recording.scriptMs + 60_000);
  await service.until(() => findFatal() !== undefined, 3 * recording.tailMs + 8_000);
  service.arm(null);
  // Its retry would hide a loss.
  await service.kill(script.number);
  await service.until(() => true, 0);
  const step = findFatal();
  if (step === undefined) return null;
  await service.kill(step.launch);
  await service.startMissing();
  return { step, from, restartedAt: now(), nextRunAt: Infinity };
}
