// Finds the line at which a handler was waiting when its scope committed early. Most clients write to their socket
// later, from a stack without that line. But each `await` makes a promise, so this keeps the stack of each new promise
// and timer. That is slow, so only some holds are watched, and only after an early commit of their scope.
import { createHook } from 'async_hooks';
import type { AsyncHook } from 'async_hooks';
import { captureStack, listSitesInScope } from '../../prove/trace-text.js';
import { isTracing } from '../../prove/trace.js';
import { frames } from '../../core/state/frames.js';
import { nameOf } from '../../core/state/scope.js';
import type { Scope } from '../../core/state/scope.js';

const limits = {
  /** How many holds of a scope are watched after its first early commit, until one shows the line. */
  further: 200,
  /** Once a line is known, one in this many is watched, since another line may be the more frequent one. */
  sample: 101,
  stacks: 1_000,
  /** How many of a scope's calls of `commitSoFar` get a stack. */
  calls: 5,
};

/** What is known of the holds of one handler. */
interface Watch {
  holds: number;
  /** How many of the next holds are watched. */
  left: number;
  /** The line that last caused an early commit, by its reason. Empty if none was found. */
  readonly causes: Map<string, string>;
  hasLine: boolean;
  callsLeft: number;
}

const watches = new Map<string, Watch>();

function getWatch(scope: Scope): Watch {
  const key = `${nameOf(scope)} ${scope.options.origin?.site ?? ''}`;
  const watch = watches.get(key) ?? {
    holds: 0,
    left: 0,
    causes: new Map<string, string>(),
    hasLine: false,
    callsLeft: limits.calls,
  };
  watches.set(key, watch);
  return watch;
}

export class CallLines {
  /** Those of the current or the last hold, since its latest read. */
  stacks: Error[] = [];
  private hook: AsyncHook | null = null;

  private readonly scope: Scope;

  constructor(scope: Scope) {
    this.scope = scope;
  }

  start(): void {
    this.clear();
    if (watches.size === 0 && !isTracing()) return;
    const watch = getWatch(this.scope);
    watch.holds += 1;
    const isSampled = watch.hasLine && watch.holds % limits.sample === 0;
    if (watch.left <= 0 && !isSampled && !isTracing()) return;
    watch.left -= 1;
    const init = (): void => {
      if (frames.getStore()?.scope === this.scope && this.stacks.length < limits.stacks)
        this.stacks.push(captureStack());
    };
    this.hook = createHook({ init }).enable();
  }

  /** The stack of `commitSoFar` shows its line, so that needs no watch. */
  noteCommitCall(): void {
    const watch = getWatch(this.scope);
    if (watch.callsLeft-- > 0) this.stacks.push(captureStack());
  }

  clear(): void {
    if (this.stacks.length > 0) this.stacks = [];
  }

  stop(): void {
    this.hook?.disable();
    this.hook = null;
  }
}

/**
 * Returns the line of the call that caused an early commit. For a hold that was not watched, that is the line last seen
 * for this reason. Without one, it returns an empty string, and has later holds watched.
 */
export function findCause(scope: Scope, reason: string, stacks: readonly Error[]): string {
  const watch = getWatch(scope);
  const known = watch.causes.get(reason);
  const site = findInnermostWait(stacks);
  if (site !== '') Object.assign(watch, { left: 0, hasLine: true });
  else if (known === undefined) watch.left = limits.further;
  watch.causes.set(reason, site || (known ?? ''));
  return stacks.length > 0 ? site : (known ?? '');
}

/** Async functions suspend from the inside out, so the last stack has the outermost `await`, and those before it lead inwards. */
function findInnermostWait(stacks: readonly Error[]): string {
  const withoutColumns = (sites: readonly string[]): string => sites.map((site) => site.replace(/:\d+$/, ' ')).join('');
  let found: readonly string[] = [];
  for (const stack of stacks.slice().reverse()) {
    const sites = listSitesInScope(stack);
    if (sites.length === 0) continue;
    if (!withoutColumns(sites).endsWith(withoutColumns(found))) break;
    found = sites;
  }
  return found[0] ?? '';
}
