import { codeRules, ignoreUnused } from '../check/code-rules.js';
import { outboxRules } from '../check/outboxes/rules.js';
import { DUAL_WRITE_RULES, IGNORE_MARK, type IdleComment } from '../core/ignore-comment.js';
import { nearestNames } from '../core/nearest.js';
import type { KeyedProblem } from './ratchet.js';

/** The rules that read their comments themselves. */
const otherRules: readonly string[] = ['write-outside-inbox', ...outboxRules.map(({ id }) => id)];

/** Names each `outboxify-ignore` comment that has no effect. */
export function idleCommentProblems(comments: readonly IdleComment[]): readonly KeyedProblem[] {
  return comments
    .filter(({ rule, fault }) => fault !== 'other-rule' || !otherRules.includes(rule))
    .map((comment, index) => {
      const { file, line, rule } = comment;
      const [why, fix] = explain(comment);
      const nth = comments.slice(0, index).filter((each) => each.file === file).length;
      return {
        rule: ignoreUnused.id,
        severity: ignoreUnused.severity,
        subject: 'code',
        object: file,
        file,
        line,
        message: `This '${IGNORE_MARK}' comment has no effect: ${why}.`,
        fix,
        key: `${rule}#${nth}`,
        handler: file,
      };
    });
}

function explain({ rule, fault }: IdleComment): readonly [why: string, fix: string] {
  const known = [...DUAL_WRITE_RULES, ...otherRules];
  const meant = known.includes(rule) ? rule : (nearestNames(rule, known)[0] ?? 'lost-event');
  const form = `Write '${IGNORE_MARK} ${meant}: <reason>'.`;
  if (rule === '') return ['it names no rule', form];
  if (!known.includes(rule))
    return [
      codeRules.some(({ id }) => id === rule) ? `no comment exempts from '${rule}'` : `'${rule}' is no rule`,
      form,
    ];
  switch (fault) {
    case 'no-reason':
    case 'other-rule':
      return ['it gives no reason after a colon', form];
    case 'other-kind': {
      const kind = rule === 'lost-event' ? 'phantom-event' : 'lost-event';
      return [`the dual write here is a '${kind}'`, `If the reason still holds, name '${kind}' in the comment.`];
    }
    case 'several-handlers':
      return ['the code below it has several handlers', 'Put a comment above each handler that you want to leave.'];
    case 'no-finding':
      return [
        'no open dual write is there',
        'Remove it, or move it above the handler or above the call by which the handler publishes.',
      ];
  }
}
