/**
 * Checks that a handler with a scope of one write can move on to outbox-only.
 *
 * At that stage the handler no longer sends, so a publish returns a stand-in for the broker's answer. Code that needs
 * the real one, such as `(await queue.add(…)).finished()`, would break.
 */
import type { ts } from '../../../core/typescript.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import { Verdict } from '../../engine/verdict.js';
import { checkResult } from '../writing/capture/result-rules.js';
import { checkCallback } from '../writing/capture/send-callbacks.js';
import { flowOfSend } from '../writing/capture/send-extent.js';
import { Code } from '../reading/code/code.js';
import { isPublish } from '../reading/code/steps.js';
import { ScopeEdits, type ScopeState } from '../writing/edits/scope-edits.js';
import { Tracer } from '../reading/trace/tracer.js';

/** Returns the refusals, questions and notes for the move. They are empty if the handler has no scope of one write. */
export function checkStandIns(findings: HandlerFindings, context: CodemodContext): Verdict {
  const verdict = new Verdict(context.answers);
  const code = new Code(context, true);
  const isDefault = findings.some(({ protection }) => protection !== undefined);
  if (!isDefault) return verdict;
  const state = traceRewritten(findings, new ScopeEdits(code, verdict), code, verdict);
  if (state === null) return verdict;
  for (const step of state.steps.filter(isPublish).filter(({ isCaptured }) => isCaptured)) {
    checkResult(state, step, flowOfSend(step, null), { isInBlock: false });
    // The two differ inside `captureCall`, whose callback does not run at outbox-only.
    if (step.node === step.call) checkCallback(state, step);
  }
  return verdict;
}

/**
 * Traces the whole of a handler that has its scope already. Returns null if its function is not found, or has no body.
 */
export function traceRewritten(
  findings: HandlerFindings,
  edits: ScopeEdits,
  code: Code,
  verdict: Verdict,
): ScopeState | null {
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  if (fn?.body === undefined) return null;
  const statements: readonly ts.Node[] = [fn.body];
  const root = { parent: null, site: null, kind: 'root', fn, statements } as const;
  const steps = new Tracer(code, findings, new Verdict({})).trace(root, { isBounded: false });
  const region = { fn, statements, isReturned: false };
  return { code, subject: handler, findings, host: fn, kind: 'handler', region, steps, verdict, edits };
}
