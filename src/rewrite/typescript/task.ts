/** The task of a handler in TypeScript or JavaScript: the explicit form, written by hand. */
import type { Reason } from '../../core/outcome.js';
import { isWithin } from '../../core/place.js';
import { enclosingFunction, statementOf } from '../../editing/ast.js';
import type { HandlerFindings } from '../engine/codemod.js';
import type { TaskPlanner } from '../engine/hand-task.js';
import { findRefusal, refuse } from '../engine/refusal.js';
import { checkRuntime } from './dual-publish-explicit.js';
import { draftPatch } from './explicit/by-hand/draft.js';
import { listBetween, readSites, type TaskSite } from './explicit/by-hand/outline.js';
import { listRules } from './explicit/by-hand/rules.js';
import { listSteps } from './explicit/by-hand/steps.js';
import { listDatabaseObstacles } from './explicit/by-hand/transaction-faults.js';
import { traceAnySize } from './explicit/by-hand/written-event.js';
import { Code } from './reading/code/code.js';
import { isWrite, rangeOf } from './reading/code/steps.js';
import { rootFrame } from './reading/region/sync-region.js';
import { guardBus, guardStores } from './rules/unfit-handlers.js';

export const nodeTask: TaskPlanner = {
  outline(findings, context, quote) {
    const code = new Code(context, true);
    const sites = readSites(code, findings);
    const between = listBetween(code, sites);
    const blockers = findBlockers(code, findings, sites);
    if (blockers.length > 0) return { between, steps: [], rules: [], blockers };
    const subject = { code, findings, sites, quote, hasWork: between.length > 0 };
    return { between, steps: listSteps(subject), rules: listRules(subject), blockers };
  },
  draft(findings, context) {
    const [{ handler }] = findings;
    const fn = new Code(context, true).functionAt(handler.span);
    if (fn === null) refuse('publish-not-found', `The function '${handler.name}' was not found.`);
    if (findings.some(({ event }) => event !== undefined))
      refuse('already-there', `'${handler.name}' has an 'outboxEvent' already.`);
    return draftPatch(findings, context, fn);
  },
};

/** Returns what has to change in the service before any patch of this handler can work. */
function findBlockers(code: Code, findings: HandlerFindings, sites: readonly TaskSite[]): readonly Reason[] {
  const ofBus = findRefusal(() => findings.forEach(guardBus)) ?? findRefusal(() => guardStores(findings));
  if (ofBus !== null) return [ofBus];
  const ofDatabase = sites.flatMap(({ write, writeCall }) => {
    const [fn, statement] = [enclosingFunction(writeCall), statementOf(writeCall)?.statement ?? writeCall];
    if (fn === null) return [];
    const frame = rootFrame(fn, [statement]);
    const steps = traceAnySize(code, findings, frame).filter(
      (step) => isWrite(step) && isWithin(write.span, rangeOf(step.node)),
    );
    return listDatabaseObstacles({ code, frame, findings, steps });
  });
  const ofSetUp = findRefusal(() => checkRuntime(code, true));
  return ofDatabase.length > 0 ? ofDatabase.slice(0, 1) : [ofSetUp ?? []].flat();
}
