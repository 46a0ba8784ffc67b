/** Applies the tests of completion to a handler with an `outboxEvent`, for `check`. */
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import type { FaultCause, ScopeFault } from '../../../engine/scope-faults.js';
import { Code } from '../../reading/code/code.js';
import { findPatchFaults } from './faults.js';
import { listWrittenEvents } from './written-event.js';

const CAUSES: Partial<Record<RefusalCode, FaultCause>> = {
  'external-await': 'call-in-transaction',
  hook: 'call-in-transaction',
  'database-unsupported': 'no-transaction',
  'several-data-sources': 'no-transaction',
};

export function recheckEvents(findings: HandlerFindings, context: CodemodContext): readonly ScopeFault[] {
  const code = new Code(context, true);
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  return (fn === null ? [] : listWrittenEvents(code, fn, findings))
    .flatMap(findPatchFaults)
    .map(({ code: id, problem, fix, file, line }) => ({
      cause: CAUSES[id] ?? 'misused-event',
      handler,
      culprit: { file, line, description: problem },
      fix,
    }));
}
