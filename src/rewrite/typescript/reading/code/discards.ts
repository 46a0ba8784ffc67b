/** Finds the calls of `event.discard()`. Their rows must wait for the handler, and a relay or a connector does not. */
import type { Finding } from '../../../../core/finding.js';
import { isSameSpan, isWithin } from '../../../../core/place.js';
import type { ts } from '../../../../core/typescript.js';
import { callsIn } from '../../../../editing/ast.js';
import { projectOf } from '../../../../editing/project.js';
import type { Workspace } from '../../../../workspace/workspace.js';
import { findEventOf } from './event-syntax.js';
import { rangeOf } from './steps.js';

export function listDiscards(workspace: Workspace, file: string): readonly ts.CallExpression[] {
  const project = projectOf(workspace);
  const mayHaveOne = !file.endsWith('.php') && project.text(file)?.includes('discard') === true;
  const source = mayHaveOne ? project.source(file) : null;
  return source === null ? [] : callsIn(source).filter((call) => findEventOf(call, 'discard') !== null);
}

/** Returns a `discard` in the handler of these findings, or one of an event that stores their messages. */
export function findDiscard(workspace: Workspace, findings: readonly Finding[]): ts.CallExpression | null {
  const isOfFinding = (call: ts.CallExpression, { handler, event }: Finding): boolean =>
    isWithin(rangeOf(call), handler.span) ||
    (event !== undefined && isSameSpan(rangeOf(findEventOf(call, 'discard') ?? call), event.span));
  const files = new Set(findings.flatMap(({ handler, event }) => [handler.span.file, event?.span.file ?? []].flat()));
  const calls = [...files].flatMap((file) => listDiscards(workspace, file));
  return calls.find((call) => findings.some((finding) => isOfFinding(call, finding))) ?? null;
}
