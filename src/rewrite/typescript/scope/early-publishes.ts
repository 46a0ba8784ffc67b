/**
 * A message is never stored ahead of its write, or recovery would act on what has not happened:
 *
 *     await files.add('erase', { id });   // an early publish
 *     await albums.delete(id);
 *     await search.add('forget', { id });
 *
 * An early publish stays outside the scopes of one write. If it cannot, the handler needs one transaction and its owner's word.
 */
import type { Finding, Write } from '../../../core/finding.js';
import { adviseAnswer } from '../../../core/note.js';
import type { CodemodResult, Question } from '../../../core/outcome.js';
import { isWithin, type Place } from '../../../core/place.js';
import { recordMessage } from '../../../core/rewrite-record.js';
import { ts } from '../../../core/typescript.js';
import { isInside, lineOf, type FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { publishFirstQuestion } from '../../engine/questions/sends.js';
import { questionId } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { fileOf, isInFailurePath, rangeOf, type Level } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { anchorsOf } from '../reading/region/region.js';
import { indexOf } from '../reading/trace/step-index.js';
import { precedes, runsWith } from '../rules/order.js';
import { findProbe } from './outer-transactions.js';
import { mayOvertake } from '../sending/races.js';
import { isEarlier } from './regions.js';
import type { Send } from '../sending/sends.js';

export interface EarlyPublish {
  readonly publish: Place;
  readonly write: Place;
}

/** True if a run can reach a finding's publish before any of its writes. */
export function isEarlyPublish(code: Code, fn: FunctionNode, finding: Finding): boolean {
  const earlier = finding.writes.filter((write) => isEarlier(code, fn, write, finding));
  if (earlier.length === 0) return true;
  const hasLater = finding.writes.some((write) => write.order === 'after' && !earlier.includes(write));
  return hasLater && earlier.every((write) => write.order === 'committed' && maySkip(fn, finding, write));
}

/** True for a write in an `if` without `else`, which the publish follows in any case. */
function maySkip(fn: FunctionNode, finding: Finding, write: Write): boolean {
  const [publish, node] = anchorsOf(fn, [{ ...finding, writes: [write] }]);
  if (publish === undefined || node === undefined) return false;
  const frame = { parent: null, site: null, kind: 'root', fn } as const;
  const isGuard = (each: ts.Node): boolean =>
    ts.isIfStatement(each) &&
    each.elseStatement === undefined &&
    isInside(node, each.thenStatement) &&
    !isInside(publish, each);
  return ts.findAncestor(node, isGuard) !== undefined && runsWith({ frame, node: publish }, { frame, node });
}

/** Returns a publish that a scope would store before its first write. `findings` have all of their writes. */
export function findStoredAhead(
  state: ScopeState,
  findings: readonly Finding[],
  sends: readonly Send[],
): EarlyPublish | undefined {
  const { steps, region } = state;
  const isBeforeScope = (write: Write): boolean =>
    write.order !== 'after' &&
    ![write, ...write.path].some(({ span }) => region.statements.some((each) => isWithin(span, rangeOf(each))));
  if (findings.some(({ writes }) => writes.some(isBeforeScope))) return undefined;
  const writes = indexOf(steps).writes.all.filter((write) => !isInFailurePath(write));
  for (const send of sends) {
    const isUnnoticed = indexOf(steps).queries.before(send.step).length === 0 && findProbe(state) === undefined;
    if ((send.isInTransaction && !isUnnoticed) || send.isPhantom || send.isScoped || send.ahead !== null) continue;
    if (writes.some((write) => precedes(steps, write, send.step) || mayOvertake(state, write, send))) continue;
    const write = writes.find((each) => precedes(steps, send.step, each));
    if (write !== undefined) return { publish: toPlace(send.step), write: toPlace(write) };
  }
  return undefined;
}

/** Returns an early publish among a scope's statements whose call is also that of a stored message, and so is captured too. */
export function findCapturedEarly(
  { code, region }: ScopeState,
  fn: FunctionNode,
  stored: HandlerFindings,
): EarlyPublish | undefined {
  const isCaptured = ({ publish }: Finding): boolean =>
    stored.some((each) => isWithin(publish.span, each.publish.span)) &&
    publish.path.some(({ span }) => region.statements.some((each) => isWithin(span, rangeOf(each))));
  const { file, start } = stored[0].handler.span;
  const early = code.context.analysis.result.findings
    .filter(
      ({ id, handler }) =>
        handler.file === file && handler.span.start === start && !stored.some((each) => each.id === id),
    )
    .find((each) => isCaptured(each) && isEarlyPublish(code, fn, each));
  return early && toEarlyPublish(early);
}

function toPlace({ node }: Level): Place {
  return { file: fileOf(node), line: lineOf(node) };
}

export function toEarlyPublish({ handler, publish, writes }: Finding): EarlyPublish {
  return { publish, write: writes.find(({ order }) => order === 'after') ?? writes[0] ?? handler };
}

export function askForOrder([{ handler }]: HandlerFindings, { publish, write }: EarlyPublish): Question {
  const at = ({ file, line }: Place): string => `${file}:${line}`;
  return { id: questionId('order', handler.file, handler.name), ...publishFirstQuestion(at(publish), at(write)) };
}

/** Adds to the plan of a handler's other publishes that the early ones stay as they are. */
export function leaveEarlyPublishes(result: CodemodResult, early: readonly Finding[], orderId: string): CodemodResult {
  if (early.length === 0 || (result.kind !== 'edits' && result.kind !== 'blocked')) return result;
  const protections = { ...result.protections, ...Object.fromEntries(early.map(({ id }) => [id, 'gap'] as const)) };
  const describeEarly = ({ publish }: Finding): string => {
    const { file, line } = publish.path[0] ?? publish;
    return `The publish at ${file}:${line} comes before its write, so it stays as it is and is not stored.`;
  };
  const unstored = early.map((finding) => ({
    ...recordMessage(finding, 'gap', 'none'),
    cause: { calls: [], facts: [{ text: describeEarly(finding) }] },
  }));
  const messages = [...(result.record?.messages ?? []), ...unstored];
  if (result.kind === 'blocked') {
    const record = result.record && { ...result.record, messages };
    return { ...result, protection: result.protection && 'gap', protections, record };
  }
  const notes = early.map((finding) =>
    adviseAnswer('task', `${describeEarly(finding)} If its message may wait for that write`, orderId, 'commit-first'),
  );
  const record = result.record && { ...result.record, messages };
  return {
    ...result,
    record,
    protection: 'gap',
    protections,
    untouched: early.map(({ id }) => id),
    followUps: [...result.followUps, ...notes],
  };
}
