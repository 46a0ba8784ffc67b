/**
 * Splits a scope that has a gap, so that no scope keeps a write uncommitted to no purpose:
 *
 *   await save(); await publish(a);  // the head: one scope, which protects `a`
 *   await payments.charge();         // the gap: the write has to commit before this call
 *   await publish(b);                // a scope of its own, without a write
 *
 * A part is one planned scope.
 */
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { levelsOf, isPublish } from '../reading/code/steps.js';
import { checkMovable, isThenCallback } from '../writing/edits/wrap.js';
import { draftScope, type Draft } from './draft.js';
import { listHookSends } from './hook-sends.js';
import {
  type Part,
  isOnOneDatabase,
  endOf,
  toList,
  withoutWrites,
  toPart,
  overlap,
  MAX_STARTS,
  chooseProtectedPart,
} from './regions.js';

/**
 * Behind a gap, a message gains nothing from a scope around the write. Returns a scope for the write with the publishes before
 * the gap, and one around each later publish alone. Null if the part is better left whole.
 */
export function splitAtGap(code: Code, fn: FunctionNode, part: Part): readonly Part[] | null {
  if (part.protection !== 'gap') return null;
  if (publishesInTransaction(part) || !isOnOneDatabase(part.draft)) return null;
  // Only a scope around the write stores the messages of its hooks.
  if (listHookSends(part.draft.state).length > 0) return null;
  const ordered = part.findings.toSorted((one, other) => endOf(fn, one) - endOf(fn, other));
  const publishes = [...Map.groupBy(ordered, (finding) => endOf(fn, finding)).values()].flatMap(toList);
  const head = findProtectedHead(code, fn, publishes.slice(0, countCandidates(fn, part, publishes)));
  const withGap = part.draft.coverage.messages.filter(({ send }) => part.protections.get(send.step) === 'gap');
  const protectedCount = part.protections.size - withGap.length;
  const newlyProtected = (head?.protections.size ?? 0) - protectedCount;
  if (newlyProtected < 0) return null;
  const parts = head === null ? [] : [head];
  for (const findings of publishes.filter(([first]) => head?.findings.includes(first) !== true)) {
    const draft = draftScope(code, fn, withoutWrites(findings));
    if (draft === null || !canStandAlone(draft)) return null;
    const alone = {
      ...toPart(findings, draft, 'none', part.obstacle),
      gaps: part.gaps,
      stuck: part.stuck,
      rejected: part.rejected ?? part.draft,
    };
    if (parts.some((each) => overlap(each, alone))) return null;
    parts.push(alone);
  }
  return parts;
}

function publishesInTransaction({ findings, draft }: Part): boolean {
  const isPending = findings.some(({ writes }) => writes.some(({ order }) => order === 'pending'));
  return isPending || draft.sends.some(({ isInTransaction, isPhantom }) => isInTransaction || isPhantom);
}

/** Returns how many of the first publishes may be free of a gap. An obstacle can lie behind any of them. */
function countCandidates(fn: FunctionNode, part: Part, publishes: readonly HandlerFindings[]): number {
  if (part.obstacle !== null) return Math.min(publishes.length - 1, MAX_STARTS);
  const withGap = [...part.protections].filter(([, protection]) => protection === 'gap');
  const firstGap = Math.min(...withGap.map(([step]) => levelsOf(step).at(-1)?.node.end ?? 0));
  return publishes.filter(([first]) => endOf(fn, first) < firstGap).length;
}

/** Returns the scope of as many of these publishes as have no gap. */
function findProtectedHead(code: Code, fn: FunctionNode, publishes: readonly HandlerFindings[]): Part | null {
  for (let count = publishes.length; count > 0; count -= 1) {
    const [findings] = toList(publishes.slice(0, count).flat());
    const head = findings === undefined ? null : chooseProtectedPart(code, fn, findings);
    if (head !== null) return head;
  }
  return null;
}

/**
 * True if a scope around a publish alone can be written: its code can move into a callback, and every commit has a
 * place.
 */
function canStandAlone({ region, state, commits }: Draft): boolean {
  const verdict = new Verdict({});
  if ('list' in region) checkMovable(region, verdict, isThenCallback(region.fn));
  return verdict.reasons.length === 0 && commits.stuck.length === 0 && state.steps.some(isPublish);
}
