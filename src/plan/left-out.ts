// The handlers that no step offers to rewrite. They are listed instead, each with its reason.
import { describeStake, isLeftOut } from '../core/stake.js';
import type { HandlerState } from './handlers.js';

export interface LeftOut {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** `ignored`: by a comment. `not-kept`: its broker would not keep its messages. */
  readonly cause: 'ignored' | 'not-kept';
  readonly reason: string;
}

/** Whether every dual write of a handler is left out, so that it is rewritten only by name. */
export function isLeft({ stage, findings }: HandlerState): boolean {
  const open = findings.filter((each) => each.stage === 'legacy');
  return stage === 'legacy' && open.length > 0 && open.every(isLeftOut);
}

/** Whether a handler still waits for its first rewrite. */
export function isOpen(handler: HandlerState): boolean {
  return handler.stage === 'legacy' && !isLeft(handler);
}

export function listLeftOut(handlers: readonly HandlerState[]): readonly LeftOut[] {
  return handlers.filter(isLeft).map(({ label, file, line, findings }) => {
    const ignored = findings.filter((each) => each.ignored !== undefined);
    const shown = ignored.length > 0 ? ignored : findings.filter(isLeftOut).slice(0, 1);
    const reason = [...new Set(shown.map(describeStake))].join(' ');
    return { name: label, file, line, cause: ignored.length > 0 ? 'ignored' : 'not-kept', reason };
  });
}

const MOST_NAMED = 3;

/** Returns a line for each handler that its owner has left, and one for all whose messages are not kept. */
export function describeLeftOut(handlers: readonly LeftOut[]): readonly string[] {
  const { ignored = [], 'not-kept': others = [] } = Object.groupBy(handlers, ({ cause }) => cause);
  const lines = ignored.map(({ name, reason }) => `${name}: ${reason}`);
  if (others.length === 0) return lines;
  const names = others.slice(0, MOST_NAMED).map(({ name }) => name);
  const rest = others.length > MOST_NAMED ? ` and ${others.length - MOST_NAMED} more` : '';
  return [
    ...lines,
    `${names.join(', ')}${rest}: left out, because the broker would not keep the message either. 'outboxify rewrite <name> --to dual-publish' still rewrites one.`,
  ];
}
