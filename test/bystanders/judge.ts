import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE_MS, play, VICTIM } from './play.js';
import type { Scene } from './scenes.js';
import type { Twin } from './twin.js';

export type Twins = readonly [original: Twin, rewritten: Twin];

/** A wait that a time limit ends does not show in the order of events. A busy machine does not cause it in each try. */
const LONG_WAIT_MS = 1_500;
const TRIES = 3;

/** Plays a scene on both twins, and returns in what the rewritten one is worse off. */
export async function judge(twins: Twins, scene: Scene, triesLeft = TRIES): Promise<readonly string[]> {
  const tag = randomBytes(4).toString('hex');
  const [before, after] = await Promise.all([play(twins[0], scene, tag), play(twins[1], scene, tag)]);
  if (!twins[1].isRunning) return ['the process has ended'];
  const [faults, waits]: [string[], string[]] = [[], []];
  for (const [name, original] of before) {
    const { error = null, ms = 0 } = after.get(name) ?? {};
    if (original.error !== null && name !== VICTIM) faults.push(`${name} fails in the original: ${original.error}`);
    if (error !== null && (original.error === null || error.endsWith('no answer')))
      faults.push(`${name} fails: ${error}`);
    if (ms > (original.ms ?? 0) + LONG_WAIT_MS) waits.push(`${name} waits ${Math.round(ms)} ms`);
  }
  if (faults.length === 0) faults.push(...(await compareEffects(twins, tag, after.get(VICTIM)?.error === null)));
  const isOnlySlow = faults.length === 0 && waits.length > 0;
  return isOnlySlow && triesLeft > 1 ? judge(twins, scene, triesLeft - 1) : [...faults, ...waits];
}

/** Recovery may send a message later, so this waits for what is missing. */
async function compareEffects(
  [original, rewritten]: Twins,
  tag: string,
  isConfirmed: boolean,
): Promise<readonly string[]> {
  const kept = [...(await original.listEffects(tag)), ...(isConfirmed ? [`row ${tag}-order-v`] : [])];
  for (const deadline = Date.now() + PATIENCE_MS; ; await sleep(50)) {
    const effects = await rewritten.listEffects(tag);
    const lost = kept.filter((effect) => !effects.has(effect));
    if (lost.length > 0 && Date.now() < deadline) continue;
    const untrue = [...effects].filter(
      (effect) => effect.includes('-order-') && !effects.has(`row ${effect.slice(effect.indexOf(tag))}`),
    );
    return [...lost.map((effect) => `${effect} is lost`), ...untrue.map((effect) => `${effect} has no order`)];
  }
}
