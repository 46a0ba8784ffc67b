// Applies the comments by which an owner leaves a dual write on purpose.
import type { Finding } from '../core/finding.js';
import { DUAL_WRITE_RULES, IGNORE_MARK, readIgnoreComment, type IdleComment } from '../core/ignore-comment.js';
import { isSameSpan, isWithin, lineIn, type Place, type Span } from '../core/place.js';
import type { Frontend } from '../ir/frontend.js';
import type { Workspace } from '../workspace/workspace.js';

interface Comment extends Place {
  readonly rule: string;
  readonly reason: string;
  readonly subject: Span | null;
}

interface Sources {
  readonly files: readonly string[];
  readonly workspace: Pick<Workspace, 'read'>;
  readonly frontend: Pick<Frontend, 'findMarkedComments'>;
}

/** Returns the findings with the comments that leave them, and the comments that leave none. */
export function applyIgnoreComments(
  findings: readonly Finding[],
  sources: Sources,
): { readonly findings: readonly Finding[]; readonly idleComments: readonly IdleComment[] } {
  const open = findings.filter(({ stage }) => stage === 'legacy');
  const left = new Map<Finding, Comment>();
  const idleComments: IdleComment[] = [];
  // In the order of the text, so the comment at a publish outranks the one at its handler.
  for (const comment of readComments(sources)) {
    const { file, line, rule, subject } = comment;
    const covered = subject === null ? [] : findCovered(open, subject);
    const fault = findFault(comment, covered);
    if (fault !== null) idleComments.push({ file, line, rule, fault });
    else for (const finding of covered) left.set(finding, comment);
  }
  return {
    findings: findings.map((finding) => {
      const comment = left.get(finding);
      if (comment === undefined) return finding;
      const { file, line, reason } = comment;
      return { ...finding, severity: 'warning', ignored: { file, line, reason } };
    }),
    idleComments,
  };
}

function readComments({ files, workspace, frontend }: Sources): readonly Comment[] {
  return files.flatMap((file) => {
    const text = workspace.read(file) ?? '';
    if (!text.includes(IGNORE_MARK)) return [];
    return frontend.findMarkedComments(file, text, IGNORE_MARK).flatMap(({ start, end, subject }) => {
      const read = readIgnoreComment(text.slice(start, end));
      if (read === null) return [];
      const { offset, rule, reason } = read;
      return { file, line: lineIn(text, start + offset), rule, reason, subject: subject && { file, ...subject } };
    });
  });
}

/** Returns the findings whose handler is in this code, or publishes in it. A helper's own call leaves none of its callers. */
function findCovered(findings: readonly Finding[], subject: Span): readonly Finding[] {
  const covered = findings.filter(
    ({ handler, publish }) =>
      isWithin(handler.span, subject) ||
      [...publish.path, publish].some(
        ({ span }) => isWithin(span, subject) && (isWithin(span, handler.span) || isTopLevel(handler.span, span)),
      ),
  );
  // A handler that is defined inside another one needs its own comment.
  return covered.filter(
    ({ handler: { span } }) =>
      !covered.some(({ handler }) => isWithin(span, handler.span) && !isSameSpan(span, handler.span)),
  );
}

/** The code at the top of a file is a handler without a range. */
function isTopLevel(handler: Span, call: Span): boolean {
  return handler.end === 0 && handler.file === call.file;
}

/** A handler may have both kinds of finding, so one that matches the rule is enough. */
function findFault({ rule, reason }: Comment, covered: readonly Finding[]): IdleComment['fault'] | null {
  if (reason === '') return 'no-reason';
  if (!DUAL_WRITE_RULES.includes(rule)) return 'other-rule';
  if (covered.length === 0) return 'no-finding';
  if (new Set(covered.map(({ handler }) => handler.span.start)).size > 1) return 'several-handlers';
  return rule === 'new-dual-write' || covered.some(({ kind }) => kind === rule) ? null : 'other-kind';
}
