/** Refuses a handler whose only writes lie in branches of helpers that its own arguments rule out. */
import type { Write } from '../../../core/finding.js';
import { enclosingFunction, isInside, type FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { isWrite, type TraceFrame } from '../reading/code/steps.js';
import { rootFrame } from '../reading/region/sync-region.js';
import { backgroundCalls } from '../reading/trace/background.js';
import { Tracer } from '../reading/trace/tracer.js';
import { isRuledOut } from '../reading/values/dead-branches.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { withoutWrites } from './regions.js';

export function guardAbsentWrites(code: Code, fn: FunctionNode, findings: HandlerFindings): void {
  const root = rootFrame(fn, [fn.body ?? fn]);
  const writes = findings.flatMap((each) => each.writes);
  const [first] = writes;
  if (first === undefined || !writes.every((write) => isNeverReached(code, root, write))) return;
  // The scan reports one path to each write, and another call may reach it.
  const verdict = new Verdict({});
  const steps = new Tracer(code, withoutWrites(findings), verdict).trace(root, { isBounded: false });
  if (steps.some(isWrite) || backgroundCalls(steps).length > 0 || verdict.firstCause() !== undefined) return;
  refuse(
    'nothing-to-protect',
    `'${findings[0].handler.name}' makes no write before its publish: its arguments rule out the one at ${first.file}:${first.line}. It is no dual write, so leave it as it is.`,
  );
}

function isNeverReached(code: Code, root: TraceFrame, write: Write): boolean {
  const calls = [...write.path, write].flatMap(({ span }) => code.callAt(span) ?? []);
  let frame = root;
  for (const [at, site] of calls.entries()) {
    if (!isInside(site, frame.fn)) return false;
    if (isRuledOut(code, site, frame)) return true;
    const next = calls[at + 1];
    const fn = next === undefined ? null : enclosingFunction(next);
    if (fn === null || !calleeFunctions(code, site).includes(fn)) return false;
    frame = { parent: frame, fn, site, kind: 'call' };
  }
  return false;
}
