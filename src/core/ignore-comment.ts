// The comment `// outboxify-ignore <rule>: <reason>`, by which an owner says that something is meant.
import type { Place } from './place.js';

export const IGNORE_MARK = 'outboxify-ignore';

/** The rules under which `scan` and `check` report a dual write. */
export const DUAL_WRITE_RULES: readonly string[] = ['lost-event', 'phantom-event', 'new-dual-write'];

/** The comment that leaves a dual write as it is. */
export interface Ignored extends Place {
  readonly reason: string;
}

/** A comment that leaves no dual write as it is. It may be meant for another rule. */
export interface IdleComment extends Place {
  /** Empty if it names none. */
  readonly rule: string;
  readonly fault: 'other-rule' | 'no-reason' | 'no-finding' | 'other-kind' | 'several-handlers';
}

/** Whether a line, or the one above it, has the comment for this rule. */
export function hasIgnoreComment(text: string | null, line: number, rule: string): boolean {
  const lines = (text ?? '').split('\n').slice(Math.max(0, line - 2), line);
  return lines.some((each) => /(?:\/\/|\/\*|--)\s*outboxify-ignore\s+([\w-]+):\s*\S/.exec(each)?.[1] === rule);
}

/** Reads a comment that has a line beginning with the mark. `offset` is that of the mark, and a missing part is empty. */
export function readIgnoreComment(
  comment: string,
): { readonly offset: number; readonly rule: string; readonly reason: string } | null {
  const found = /^([ \t/*#]*)outboxify-ignore[ \t]*([^\s:]*)(?:[ \t]*:(.*))?/m.exec(comment.replace(/\*+\/$/, ''));
  if (found === null) return null;
  const [, margin = '', rule = '', reason = ''] = found;
  return { offset: found.index + margin.length, rule, reason: reason.trim() };
}

export function describeIgnored({ file, line, reason }: Ignored): string {
  return `Left on purpose (${file}:${line}): ${reason}`;
}
