/** Records what the scopes of one write of a handler do for each message. */
import { formatCode, type CitedCode } from '../../../core/cited-code.js';
import type { Finding } from '../../../core/finding.js';
import type { Protection } from '../../../core/outcome.js';
import { isSameSpan } from '../../../core/place.js';
import { canLoseEvent, isWeaker, weakestOf } from '../../../core/protection.js';
import { recordMessage, type Fact, type MessageRecord } from '../../../core/rewrite-record.js';
import { listAlternatives } from '../../engine/questions/protection.js';
import { passesThrough } from '../reading/calls/repeated-calls.js';
import {
  cite,
  isInFrame,
  isStoredCall,
  levelsOf,
  rangeOf,
  type Level,
  type PublishStep,
} from '../reading/code/steps.js';
import type { FindSender } from '../writing/edits/finish.js';
import { isInCatch } from '../reading/trace/flow.js';
import { type MessageCoverage } from './protection.js';
import { listLaterHookWrites } from '../sending/one-write.js';
import type { Part } from './regions.js';
import { describeHook } from '../rules/triggered-hooks.js';
import type { Gap } from './gaps.js';
import { toSpotFact } from './facts.js';

/** Returns the protection of each finding, by its id. */
export function listProtections(part: Part): readonly (readonly [string, Protection])[] {
  return part.findings.map((finding) => [finding.id, findWeakest(part, findSteps(part, finding))]);
}

export function recordMessages(part: Part, findSender: FindSender): readonly MessageRecord[] {
  const toRecord = (finding: Finding, steps: readonly PublishStep[]): MessageRecord => {
    const protection = findWeakest(part, steps);
    const covered = part.draft.coverage.messages.filter(({ send }) => steps.includes(send.step));
    const { writes, facts } = findLastWrites(part, protection === 'gap' ? [] : covered);
    return {
      ...recordMessage(finding, protection, findSender(steps)),
      writes,
      cause: canLoseEvent(protection) ? findCause(part, covered, protection) : { calls: [], facts },
      storedBy: covered[0] && covered.every(commitsInHelper) ? citeInHandler(covered[0].send.step) : undefined,
    };
  };
  const found = part.findings.map((finding) => toRecord(finding, findSteps(part, finding)));
  // A scope also stores publishes that the scan pairs with no write. They matter where they lower its protection.
  const weaker = [...part.protections]
    .filter(([, own]) => found.every(({ protection }) => isWeaker(own, protection)))
    .map(([step]): MessageRecord => {
      const { queue: _, ...message } = toRecord(part.findings[0], [step]);
      return { ...message, finding: undefined, name: null, bus: step.bus.file, line: citeInHandler(step).line };
    });
  return [...found, ...weaker];
}

function findWeakest({ protection, protections }: Part, steps: readonly PublishStep[]): Protection {
  return weakestOf(steps.map((step) => protections.get(step))) ?? protection;
}

function findSteps({ protections }: Part, { publish }: Finding): readonly PublishStep[] {
  const ofSameCall = [...protections.keys()].filter(
    (step) => isSameSpan(publish.span, rangeOf(step.call)) || (isStoredCall(step) && passesThrough(publish, step.call)),
  );
  // A shared publisher has one step for each of its callers, so prefer the step on the finding's own call path.
  const onPath = ofSameCall.filter((step) =>
    publish.path.every(({ span }) => levelsOf(step).some(({ node }) => isSameSpan(rangeOf(node), span))),
  );
  return onPath.length > 0 ? onPath : ofSameCall;
}

/** Cites the handler's own call that leads to a step, which is the one that the patch shows. */
function citeInHandler(step: Level): CitedCode {
  return cite((levelsOf(step).at(-1) ?? step).node);
}

/** Where a hook writes after the handler's write, the message commits with the hook's. */
function findLastWrites(
  { draft: { state } }: Part,
  covered: readonly MessageCoverage[],
): { readonly writes: readonly CitedCode[]; readonly facts: readonly Fact[] } {
  const writes: CitedCode[] = [];
  const overtaken: CitedCode[] = [];
  for (const { send, lastWrites } of covered.filter((each) => !isInCatch(each.send.step)))
    for (const write of lastWrites) {
      const inHooks = listLaterHookWrites(state, write, send.step).toReversed();
      writes.push(...inHooks.map(({ hook, node }) => ({ ...cite(node), hook: describeHook(state.code, hook) })));
      if (inHooks.length > 0) overtaken.push(cite(write.node));
      else writes.push({ ...citeInHandler(write), name: cite(write.node).name });
    }
  const text = `Whenever a hook writes, a crash can leave ${listAlternatives(overtaken.map(formatCode))} without its event.`;
  return { writes, facts: overtaken.slice(0, 1).map((place) => ({ text, place })) };
}

function findCause(part: Part, covered: readonly MessageCoverage[], protection: Protection): MessageRecord['cause'] {
  const { obstacle, draft } = part;
  const nodes = new Set(covered.flatMap(({ gaps }) => gaps.map(({ node }) => node)));
  // The gaps of a scope that holds no write come from another draft.
  const isOwnDraft = part.rejected === undefined && covered.length > 0;
  const gaps = part.gaps.filter(({ node }) => !isOwnDraft || nodes.has(node));
  if (protection === 'conditional') {
    const [spot] = covered.flatMap(({ weakSpot }) => weakSpot ?? []);
    const facts = [
      ...toFacts(gaps).slice(0, 1),
      ...(spot === undefined ? [] : [toSpotFact(spot)]),
      ...(draft.doubt === null ? [] : [draft.doubt]),
      ...describeSkippedWrite(part, covered),
    ];
    return { calls: gaps.map(({ node }) => cite(node)), facts };
  }
  const hasFact = obstacle !== null || gaps.some(({ isCertain }) => isCertain);
  const named = gaps.filter(({ isCertain }) => isCertain || !hasFact);
  return {
    calls: named.filter(({ cause }) => cause === null).map(({ node }) => cite(node)),
    facts: [
      ...toFacts(named),
      ...(obstacle === null ? [] : [{ ...obstacle, text: `The write has to commit by itself. ${obstacle.text}` }]),
    ],
  };
}

function toFacts(gaps: readonly Gap[]): readonly Fact[] {
  return gaps.flatMap(({ node, cause }) => (cause === null ? [] : { text: cause, place: cite(node) }));
}

/** Says what becomes of a run that skips the writes of a scope which could not begin at an earlier one. */
function describeSkippedWrite({ rejected, obstacle }: Part, covered: readonly MessageCoverage[]): readonly Fact[] {
  const [write] = covered.flatMap(({ hasLastWrite, lastWrites }) => (hasLastWrite ? [] : lastWrites));
  if (rejected === undefined || write === undefined) return [];
  const fact = `If a run skips ${formatCode(cite(write.node))} and still publishes, its last write is an earlier one, which commits by itself.`;
  return [{ text: obstacle === null ? fact : `${fact} ${obstacle.text}`, place: cite(write.node) }];
}

/** Whether a helper with a scope of its own always writes before it publishes, so that no write of the handler is the last. */
function commitsInHelper({ send, lastWrites }: MessageCoverage): boolean {
  const helper = levelsOf(send.step).at(-2)?.frame;
  if (!send.isScoped || helper === undefined) return false;
  return lastWrites.length > 0 && lastWrites.every((write) => isInFrame(write, helper));
}
