/**
 * Plans the scope of a hook, whose write is a flush outside it. Before that flush, the scope gets `flush: 'next'`, and
 * its messages wait. After it, the method gets `#[BeforeCommit]`, which holds the flush, and its whole body gets a scope
 * with `flush: 'last'`, so that every way through it commits.
 */
import type { Edit } from '../../../core/edit.js';
import type { Finding, Write } from '../../../core/finding.js';
import { note, type Note } from '../../../core/note.js';
import { explainHook, findBundle, findOutsideFlush } from '../../engine/php-hooks.js';
import { refuse } from '../../engine/refusal.js';
import { markBeforeCommit } from '../writing/edits/before-commit.js';
import type { ScopePlan } from '../rules/plan-state.js';
import type { Imports } from '../reading/source/imports.js';
import { describe, type Located } from '../reading/source/nodes.js';
import { flushListeners } from '../reading/trace/flush-listeners.js';
import { isWrite, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { findBarriers } from '../rules/barriers.js';
import { isFlushObserved } from '../reading/trace/observing-bundles.js';
import { findPairings } from './pairings.js';
import type { Protected } from './protection.js';

export interface Hook {
  /** The value of the scope's option `flush`. */
  readonly side: 'next' | 'last';
  readonly finding: Finding;
  readonly flush: Write;
}

/** Returns undefined for a handler that is no hook. */
export function findHook(plan: ScopePlan, handler: Located): Hook | undefined {
  const finding = plan.findings.find((each) => findOutsideFlush(each) !== undefined);
  const flush = finding && findOutsideFlush(finding);
  if (finding === undefined || flush === undefined) return undefined;
  const hook: Hook = { side: flush.order === 'after' ? 'next' : 'last', finding, flush };
  const pairings = findPairings(plan, handler);
  const isOfBus = ({ node }: TraceStep): boolean => pairings.some(({ publish }) => publish.node === node);
  const own = pairings.flatMap(({ earlier, later }) => [...earlier, ...later]).find((write) => !isOfBus(write));
  if (hook.side === 'next' && own !== undefined) refuseHook(hook, `the message may be about ${describe(own)} instead`);
  return hook;
}

function refuseHook({ finding, flush }: Hook, cause: string): never {
  refuse('hook', explainHook(finding, flush, cause));
}

/** Adds a first step for the flush that is held when the hook begins. It has no text, and the index -1. */
export function withHeldFlush(plan: ScopePlan, hook: Hook): ScopePlan {
  const { code, steps, region } = plan;
  const [[first], [statement]] = [steps, region.statements];
  if (first === undefined || statement === undefined) refuseHook(hook, 'its publish was not found');
  if (isFlushObserved(code)) refuseHook(hook, 'a bundle tells others of each flush, which therefore commits at once');
  const [inListener] = flushListeners(code, 'postFlush').flatMap((listener) => {
    const own = traceBody(code, listener);
    return [...own.filter(isWrite), ...findBarriers({ ...plan, steps: own }, [])];
  });
  if (inListener !== undefined) refuseHook(hook, `that flush has to commit before ${describe(inListener)}`);
  const node = { ...statement, type: 'empty_statement', end: statement.start, children: [] };
  const flush: TraceStep = { ...rootOf(first), node, kind: 'flush', index: -1, transactions: [] };
  return { ...plan, steps: [flush, ...steps] };
}

/** Refuses a gap, which no transaction in the hook could close. */
export function checkHookProtection(hook: Hook, { protection, places: [place] }: Protected): void {
  if (protection === 'gap' && place !== undefined)
    refuseHook(hook, `that flush has to commit before ${describe(place)}, so the message cannot commit with it`);
}

/** Returns the edits that a hook needs besides its scope. */
export function prepareHook(plan: ScopePlan, handler: Located, { side }: Hook, imports: Imports): readonly Edit[] {
  return side === 'last' ? [markBeforeCommit(plan.code, handler, imports)] : [];
}

export function describeHook({ code }: ScopePlan, { side, flush }: Hook): readonly (string | Note)[] {
  if (side === 'next')
    return [
      'The message now waits for the next flush, commits with it, and is dropped if it fails. If no flush follows, it is sent when the request, message or command ends.',
    ];
  const held = `${flush.operation} now stays uncommitted until this hook has stored its message, or has ended. Keep the whole method inside its scope.`;
  const files = (findBundle(flush)?.overrides ?? [])
    .flatMap((text) => code.project.sourcesMentioning(text))
    .flatMap(({ path }) => (code.isGenerated(path) ? [] : path));
  if (files.length === 0) return [held];
  const exception = `This scope does not cover an entity that is saved through your own code in ${[...new Set(files)].join(', ')}. That flush commits at once, which the runtime reports as an early commit. Dispatch there instead.`;
  return [held, note('warning', exception)];
}
