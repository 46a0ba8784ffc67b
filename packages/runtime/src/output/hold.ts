// One hold: the time from telling the code that its write has committed until it has.
import { clearTimeout, setTimeout } from '../common/real-timers.js';
import { output } from './state.js';
import type { OpenHold, Stream, Wait, Writer } from './state.js';

export const holdLimits = {
  /**
   * How many timers of 1 ms the output of others waits. Each takes a turn of the event loop, so a busy process does not
   * make a hold look slow.
   */
  ticks: 25,
  /** How long a statement that names a written table waits. */
  tableMs: 2_000,
  /** After this long, a stream on which others wait behind the handler's own output is destroyed. */
  sharedMs: 5_000,
};

const slowTickMs = 50;

/** What a hold needs of its scope. */
export interface Holder {
  findWriter(): Writer;
  /** Called when output of the handler begins to wait. */
  onOutput(): void;
  /** Called once, when others stop waiting. */
  onSlow(): void;
  /** Called when a stream is destroyed because the commit takes too long. */
  onHung(): void;
  /** Called if the process exits during the hold. */
  onExit(): void;
}

class Latch {
  /** Null once it is open. */
  wait: Wait | null;
  private resolve?: () => void;

  constructor() {
    this.wait = new Promise<void>((resolve) => (this.resolve = resolve));
  }

  open(): void {
    this.wait = null;
    this.resolve?.();
  }
}

export class Hold implements OpenHold {
  isWaiting = false;
  isSlow = false;
  private isLost = false;
  private readonly own = new Latch();
  private readonly statements = new Latch();
  private others = new Latch();
  /** The streams that carry the handler's output. True if somebody else has written to one since. */
  private readonly streams = new Map<Stream, boolean>();
  private names: RegExp | undefined;
  private ticksLeft = holdLimits.ticks;
  private ageMs = 0;
  private timer: ReturnType<typeof setTimeout> | null = null;

  private readonly holder: Holder;
  private readonly tables: readonly string[];

  constructor(holder: Holder, tables: readonly string[]) {
    this.holder = holder;
    this.tables = tables;
    output.holds.add(this);
    this.startTimer();
  }

  get hasOwnOutput(): boolean {
    return this.streams.size > 0;
  }

  findWriter(): Writer {
    return this.holder.findWriter();
  }

  waitForOwn(stream: Stream): Wait {
    if (this.isLost) return Promise.resolve().then(() => stream.abort(createError('could not commit')));
    if (!this.streams.has(stream)) this.streams.set(stream, false);
    this.holder.onOutput();
    return this.own.wait ?? Promise.resolve();
  }

  waitForOther(stream: Stream | null): Wait | null {
    if (stream !== null && this.streams.has(stream)) this.streams.set(stream, true);
    return this.others.wait;
  }

  waitForStatement(subject: string): Wait | null {
    if (this.tables.length === 0) return null;
    this.names ??= new RegExp(`\\b(?:${this.tables.map((name) => name.replace(/\W/g, '.')).join('|')})\\b`, 'i');
    return this.names.test(subject) ? this.statements.wait : null;
  }

  onExit(): void {
    if (!this.isLost) this.holder.onExit();
  }

  /** Others do not wait for a further read of a slow hold. */
  beforeRead(): void {
    if (this.isSlow) this.others.open();
  }

  /** The handler runs again now, and may tell others of its write in memory. */
  afterRead(): void {
    if (this.isSlow) this.renew();
  }

  /** Makes others wait again for the full limit. */
  renew(): void {
    if (this.own.wait === null) return;
    this.ticksLeft = holdLimits.ticks;
    if (this.others.wait !== null) return;
    this.others = new Latch();
    this.startTimer();
  }

  /** The write is lost. Until `end`, the handler does not know that, so its further output fails too. */
  lose(): void {
    this.isLost = true;
    this.streams.forEach((_, stream) => stream.abort(createError('could not commit')));
    this.release();
  }

  end(): void {
    output.holds.delete(this);
    this.release();
  }

  private release(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.streams.clear();
    for (const latch of [this.own, this.statements, this.others]) latch.open();
  }

  private startTimer(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    const delayMs = this.others.wait === null ? slowTickMs : 1;
    this.timer = setTimeout(() => this.tick(delayMs), delayMs);
  }

  private tick(delayMs: number): void {
    this.ageMs += delayMs;
    this.ticksLeft -= 1;
    if (this.ticksLeft <= 0) this.stopOthersWaiting();
    if (this.ageMs >= holdLimits.tableMs) this.statements.open();
    if (this.ageMs >= holdLimits.sharedMs) this.abortSharedStreams();
    this.startTimer();
    if (this.others.wait === null) this.timer?.unref();
  }

  private stopOthersWaiting(): void {
    this.others.open();
    if (!this.isSlow) this.holder.onSlow();
    this.isSlow = true;
  }

  /** Bytes cannot overtake each other, so a hung commit would otherwise stop every user of a shared connection. */
  private abortSharedStreams(): void {
    this.streams.forEach((isShared, stream) => {
      if (!isShared) return;
      this.streams.delete(stream);
      this.holder.onHung();
      stream.abort(createError('has not committed in time'));
    });
  }
}

/** It has the code of a network failure, which clients know how to handle. */
function createError(what: string): Error {
  const message = `The outbox closed this connection, because its output could tell of a write that ${what}.`;
  return Object.assign(new Error(message), { code: 'ECONNRESET' });
}
