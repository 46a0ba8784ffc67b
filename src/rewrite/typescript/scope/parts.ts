/**
 * Divides a handler into scopes of one write, called parts. Each finding (a publish with its writes) goes into one of them:
 *
 *   await save(a); await publish(a);  // first part
 *   await save(b); await publish(b);  // second part
 *
 * Findings are grouped by the nearest write before their publish, and groups whose statements overlap are merged. A
 * part with a gap, an outside call between the last write and the publish, may be split again (split-at-gap.ts).
 */
import type { Finding } from '../../../core/finding.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import type { Code } from '../reading/code/code.js';
import { isTooLarge } from '../reading/code/limits.js';
import { anchorsOf, covers } from '../reading/region/region.js';
import { getBudget } from './draft.js';
import { type Part, startsOf, endOf, toList, tryWhole, choosePart, overlap } from './regions.js';
import { splitAtGap } from './split-at-gap.js';

/**
 * Returns the parts: a single one if it protects all writes without a commit inside. Returns null if a write and its
 * publish fit into no scope.
 */
export function chooseParts(code: Code, fn: FunctionNode, findings: HandlerFindings): readonly Part[] | null {
  try {
    return divide(code, fn, findings);
  } catch (error) {
    if (!isTooLarge(error)) throw error;
    // The plain plan: one scope from the last writes to the publishes.
    getBudget(code, fn).isSpent = true;
    const part = choosePart(code, fn, findings);
    return part && [part];
  }
}

function divide(code: Code, fn: FunctionNode, findings: HandlerFindings): readonly Part[] | null {
  // A publish that follows no write gets a negative key, by its own position.
  const nearestWrite = (finding: Finding): number => startsOf(code, fn, [finding])[0] ?? -1 - endOf(fn, finding);
  const groups = [...Map.groupBy([...findings], nearestWrite).values()].flatMap(toList);
  const followWrites = findings.every((each) => nearestWrite(each) >= 0);
  const whole = groups.length > 1 && followWrites ? tryWhole(code, fn, findings) : null;
  if (whole !== null) return [whole];
  const parts = joinOverlapping(code, fn, groups);
  if (parts === null) return null;
  return parts.flatMap((part) => splitAtGap(code, fn, part) ?? part);
}

/**
 * Gives each group a scope. Groups whose scopes would overlap share one. It begins with the last group, whose region reaches
 * back over the others that it has to take in, so those need no draft of their own.
 */
function joinOverlapping(code: Code, fn: FunctionNode, groups: readonly HandlerFindings[]): readonly Part[] | null {
  const order = groups.flat();
  const waiting = new Set(groups);
  const parts = new Set<Part>();
  for (const group of groups.toReversed()) {
    if (!waiting.delete(group)) continue;
    let part = choosePart(code, fn, group);
    while (part !== null) {
      const taken = takeOverlapping(fn, part, waiting, parts);
      if (taken.size === 0) break;
      for (const finding of part.findings) taken.add(finding);
      const [joined = group] = toList(order.filter((finding) => taken.has(finding)));
      part = choosePart(code, fn, joined);
    }
    if (part === null) return null;
    parts.add(part);
  }
  return [...parts].toReversed();
}

/** Removes the groups and parts that overlap a part, and returns their findings. */
function takeOverlapping(fn: FunctionNode, part: Part, waiting: Set<HandlerFindings>, parts: Set<Part>): Set<Finding> {
  const isCovered = (finding: Finding): boolean =>
    anchorsOf(fn, [{ ...finding, writes: [] }]).some((publish) => covers(part.draft.region, publish));
  const groups = [...waiting].filter((group) => group.some(isCovered));
  const others = [...parts].filter((other) => overlap(other, part));
  for (const group of groups) waiting.delete(group);
  for (const other of others) parts.delete(other);
  return new Set([...groups.flat(), ...others.flatMap(({ findings }) => findings)]);
}
