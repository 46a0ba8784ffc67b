/** Refuses a scope that would also hold the write and the publish of another handler. */
import { isForOutbox, type Finding } from '../../../../core/finding.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { leadsTo } from '../trace/background.js';

/** A caller that passes its publish in as a callback would change its stage too, without gates of its own. */
export function checkCallers({ code, subject, span, kind, verdict }: ScopeState): void {
  if (kind !== 'handler') return;
  const isInside = ({ handler, publish, writes, stage }: Finding): boolean =>
    stage === 'legacy' &&
    (handler.file !== subject.file || handler.name !== subject.name) &&
    [publish, ...writes].every((effect) => span.statements.some((each) => leadsTo(each, effect)));
  const other = code.context.analysis.result.findings.filter(isForOutbox).find(isInside);
  if (other !== undefined)
    verdict.refuse(
      'several-publishes',
      `The scope would also hold the write and the publish of '${other.handler.name}' (${other.handler.file}:${other.handler.line}). Rewrite that handler instead, or move its publish out of the callback.`,
    );
}
