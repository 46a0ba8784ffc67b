/** Checks the handlers that were rewritten to the explicit form against the project's flush listeners. */
import type { Handler } from '../../../core/finding.js';
import { lineOf } from '../../../frontends/php/syntax.js';
import { contextFor, type RewriteInput } from '../../engine/context.js';
import type { ScopeFault } from '../../engine/scope-faults.js';
import type { UndoRecord } from '../../engine/undo-records.js';
import { describe, findAll, isCall, nameOf, ofType, spanOf } from '../reading/source/nodes.js';
import { PhpCode } from '../reading/trace/code.js';
import { flushListeners } from '../reading/trace/flush-listeners.js';
import { findFlushObserver } from '../reading/trace/observing-bundles.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import type { TraceStep } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { findEarlyListenersCall, staysInProcess } from './surroundings.js';

/** Only its record tells that a transaction is the rewrite's, and that the flush committed at once before. */
export function recheckExplicitForm(input: RewriteInput, { name, file: path }: UndoRecord): readonly ScopeFault[] {
  const code = new PhpCode(contextFor(input, path, {}));
  const file = code.project.file(path);
  if (file === null) return [];
  const method = findAll([file.root], ofType('method_declaration')).find((each) =>
    name.endsWith(`.${nameOf(file, each)}`),
  );
  if (method === undefined) return [];
  const [transaction] = findAll(
    [method],
    (each) => isCall(each) && /^(?:wrapInTransaction|transactional)$/.test(nameOf(file, each)),
  );
  if (transaction === undefined) return [];
  // The rewrite for `doctrine://` asks about the calls of the project's own listeners.
  const stores = findOutboxCalls({ file, node: transaction }, /^store(?:ForRelay)?$/).length > 0;
  const observer = findFlushObserver(code);
  const description = observer === null ? (stores ? describeListenersCall(code) : null) : `a listener of ${observer}`;
  if (description === null) return [];
  const span = spanOf({ file, node: method });
  const handler: Handler = { name, file: path, line: lineOf(file, method.start), entry: 'unknown', span };
  return [
    { cause: 'observed-flush', handler, culprit: { file: path, line: lineOf(file, transaction.start), description } },
  ];
}

function describeListenersCall(code: PhpCode): string | null {
  const isNoticed = (step: TraceStep): boolean => /^(?:throw|read)$/.test(step.kind) || !staysInProcess(code, step);
  const late = flushListeners(code, 'postFlush')
    .flatMap((listener) => traceBody(code, listener))
    .find(isNoticed);
  const call = late ?? findEarlyListenersCall(code, false);
  return call === undefined ? null : describe(call);
}
