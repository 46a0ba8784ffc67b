import type { Finding } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { Warning } from '../../core/warning.js';
import { findFallback } from './fallback.js';
import { findNextPage, findRetry } from './next-run.js';
import { findOutsideAnswer } from './outside-answer.js';
import { findReply } from './reply.js';
import { findCall, type Surroundings, type WarningRule } from './site.js';

const rules: readonly WarningRule[] = [findFallback, findRetry, findNextPage, findReply, findOutsideAnswer];

/** The spans of the calls from a handler to a publish, and then that of the publish. */
export type WaySpans = readonly Span[];

/** Returns the finding as a warning if, on every way that it stands for, there is evidence that its message does not announce the write. */
export function lowerFinding(finding: Finding, ways: readonly WaySpans[], around: Surroundings): Finding {
  if (finding.severity !== 'error') return finding;
  let warning: Warning | undefined;
  for (const way of ways) {
    const found = findWarning(finding, way, around);
    if (found === null) return finding;
    warning ??= found;
  }
  return warning === undefined ? finding : { ...finding, severity: 'warning', warning };
}

function findWarning(finding: Finding, way: WaySpans, around: Surroundings): Warning | null {
  const [first, ...rest] = way.map((span) => findCall(around.state.program, span));
  if (first === undefined || first === null || !rest.every((call) => call !== null)) return null;
  for (const rule of rules) {
    const warning = rule({ ...around, finding, calls: [first, ...rest] });
    if (warning !== null) return warning;
  }
  return null;
}
