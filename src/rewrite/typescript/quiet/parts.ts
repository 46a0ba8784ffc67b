/** Divides a handler into quiet scopes: one for each write that publishes follow, and one for each publish behind a gap. */
import type { Finding } from '../../../core/finding.js';
import { groupBy } from '../../../core/group.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import type { Code } from '../shared/trace/code.js';
import { createDrafter } from './draft.js';
import { type Part, startsOf, endOf, toList, tryWhole, choosePart, overlap } from './spans.js';
import { splitAtGap } from './split-at-gap.js';

/** Returns one scope if all is quiet from the first write on. Returns null if a write and its publish fit into no scope. */
export function chooseParts(code: Code, fn: FunctionNode, findings: HandlerFindings): readonly Part[] | null {
  const nearestWrite = (finding: Finding): number => startsOf(code, fn, [finding])[0] ?? -1 - endOf(fn, finding);
  const groups = [...groupBy([...findings], nearestWrite).values()].flatMap(toList);
  const whole =
    groups.length > 1 && findings.every((each) => nearestWrite(each) >= 0)
      ? tryWhole(code, fn, findings, createDrafter(code, fn))
      : null;
  if (whole !== null) return [whole];
  const parts: Part[] = [];
  for (const group of groups) {
    let part = choosePart(code, fn, group);
    for (let other; part !== null && (other = parts.find((each) => part !== null && overlap(each, part)));) {
      parts.splice(parts.indexOf(other), 1);
      part = choosePart(code, fn, [...other.findings, ...part.findings]);
    }
    if (part === null) return null;
    parts.push(part);
  }
  return parts.flatMap((part) => splitAtGap(code, fn, part) ?? part);
}
