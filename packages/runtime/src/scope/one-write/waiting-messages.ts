import type { Frame, OneWriteMessage } from '../../core/state/scope.js';

/** The messages that the next commit of a scope of one write stores, and the code that waits for that commit. */
export class WaitingMessages {
  /** The latest commit that a publish has asked for, until it has ended. */
  requestedCommit: Promise<void> | null = null;
  private readonly messages: OneWriteMessage[] = [];
  private readonly listeners: (() => void)[] = [];

  get isEmpty(): boolean {
    return this.messages.length === 0;
  }

  /** True if a level must not end before the commit. A call of `afterCommit` waits with the messages around it. */
  isDueAt(level: Frame['level']): boolean {
    const sends = this.messages.filter(({ isCall }) => isCall !== true);
    const deciding = sends.length > 0 ? sends : this.messages.filter(({ mode }) => mode !== 'unawaited');
    return deciding.some(({ frame }) => frame.level === level);
  }

  add(...messages: OneWriteMessage[]): void {
    this.messages.push(...messages);
  }

  takeAll(): OneWriteMessage[] {
    return this.messages.splice(0);
  }

  trackRequest(commit: Promise<void>): void {
    const request: Promise<void> = commit.then(() => {
      if (this.requestedCommit === request) this.requestedCommit = null;
    });
    this.requestedCommit = request;
  }

  /** Resolves when the next commit has ended, even if it has failed. */
  nextCommit(): Promise<void> {
    return new Promise((resolve) => this.listeners.push(resolve));
  }

  announceCommit(): void {
    for (const resolve of this.listeners.splice(0)) resolve();
  }
}
