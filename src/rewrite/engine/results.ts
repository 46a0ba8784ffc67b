/** Reads the result of a plan, so that two plans of one handler can be compared. */
import type { CodemodResult } from '../../core/outcome.js';
import type { HandlerFindings } from './codemod.js';

export function isMove(result: CodemodResult): boolean {
  return result.kind === 'edits' && result.isMoveOnly === true;
}

export function isRefused(result: CodemodResult): boolean {
  return result.kind !== 'edits' && (result.kind !== 'blocked' || result.reasons.length > 0);
}

/** A conditional protection counts half. */
export function countProtected(result: CodemodResult, findings: HandlerFindings): number {
  if (isRefused(result) || !('protection' in result)) return 0;
  const all = findings.map(({ id }) => result.protections?.[id] ?? result.protection);
  return all.filter((each) => each !== 'gap').length - all.filter((each) => each === 'conditional').length / 2;
}
