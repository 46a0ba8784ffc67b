// Watches the direct publishes that have no answer yet. A disconnected client may only have queued such a message, so
// nobody else should send it. But a client that is closed meanwhile drops it, and never answers.
import type { Clock } from '../../common/clock.js';

const silenceMs = 5_000;
/** After a blocked event loop, timers run before the answers that have arrived meanwhile. */
const lastLookMs = 50;

interface Listener {
  readonly onSilent: () => void;
  /** Called if there is still no answer a grace period after the destination has taken another message. */
  readonly onLost: () => void;
}

export class UnansweredSends {
  /** By destination: what each silent send does when another one succeeds. */
  private readonly silent = new Map<string, Set<() => void>>();

  private readonly clock: Clock;
  private readonly findGraceMs: () => number;

  constructor(clock: Clock, findGraceMs: () => number) {
    this.clock = clock;
    this.findGraceMs = findGraceMs;
  }

  /** Returns the function that ends the watch. */
  watch(destination: string, { onSilent, onLost }: Listener): () => void {
    let cancel: () => void;
    const after = (delayMs: number, next: () => void): void => void (cancel = this.clock.after(delayMs, next, false));
    const onPassed = (): void => after(this.findGraceMs(), onLost);
    const report = (): void => {
      this.silent.set(destination, (this.silent.get(destination) ?? new Set<() => void>()).add(onPassed));
      onSilent();
    };
    after(silenceMs, () => after(lastLookMs, report));
    return () => {
      cancel();
      const others = this.silent.get(destination);
      if (others?.delete(onPassed) === true && others.size === 0) this.silent.delete(destination);
    };
  }

  onSent(destination: string): void {
    this.silent.get(destination)?.forEach((onPassed) => onPassed());
    this.silent.delete(destination);
  }
}
