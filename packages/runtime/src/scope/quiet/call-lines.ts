// Finds the line at which a handler was waiting when its scope committed early. Most clients write to their socket
// later, from a stack without that line. But each `await` makes a promise, so this keeps the stack of each new promise
// and timer. That is slow, so only a few holds of each scope are watched.
import { createHook } from 'async_hooks';
import type { AsyncHook } from 'async_hooks';
import { captureStack, listSitesInScope } from '../../prove/trace-text.js';
import { isTracing } from '../../prove/trace.js';
import { frames } from '../state/frames.js';
import { nameOf } from '../state/scope.js';
import type { Scope } from '../state/scope.js';

const limits = {
  /** How many holds of a scope are watched after the start. */
  first: 5,
  /** How many are watched after its first early commit, if that one was not. */
  further: 200,
  stacks: 1_000,
};

/** By the name of a scope. */
const holdsToWatch = new Map<string, number>();
const reported = new Set<string>();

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
    const left = holdsToWatch.get(nameOf(this.scope)) ?? limits.first;
    if (left <= 0 && !isTracing()) return;
    holdsToWatch.set(nameOf(this.scope), left - 1);
    const init = (): void => {
      if (frames.getStore()?.scope === this.scope && this.stacks.length < limits.stacks)
        this.stacks.push(captureStack());
    };
    this.hook = createHook({ init }).enable();
  }

  clear(): void {
    if (this.stacks.length > 0) this.stacks = [];
  }

  stop(): void {
    this.hook?.disable();
    this.hook = null;
  }
}

/** Returns the line of the call that caused an early commit, or an empty string. Then it has later holds watched. */
export function findCause(scope: Scope, stacks: readonly Error[]): string {
  const site = findInnermostWait(stacks);
  const name = nameOf(scope);
  if (site !== '') holdsToWatch.set(name, 0);
  else if (!reported.has(name)) holdsToWatch.set(name, limits.further);
  reported.add(name);
  return site;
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
