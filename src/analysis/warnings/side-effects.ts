// A message does not announce a write if either is made by the way, in a call that has another purpose, and no data joins the two.
import { oncePerObject } from '../../core/memo.js';
import { isWithin, type Span } from '../../core/place.js';
import type { Warning } from '../../core/warning.js';
import type { CallFact, Expression } from '../../ir/facts.js';
import { allSteps, boundNames } from '../../ir/visit.js';
import type { CallNode } from '../domain/effects.js';
import { BACKFILLING_LOOKUP, LOOKUP_FUNCTION, MUTATING_LOOKUP } from '../heuristics/bookkeeping.js';
import type { InterpreterState } from '../interpreter/state.js';
import { answersWithout } from '../paths/answers.js';
import type { Program } from '../symbols/program.js';
import { handlerDataIn, type HandlerData, type Meeting } from './handler-data.js';
import { findOrigins } from './origins.js';
import { listOutsideEffects } from './outside-calls.js';
import { encloses, listFunctionsAround, toSpan, type Located } from './site.js';

/** Returns the evidence that the message of a pair does not announce its write, or null. */
export type FindSideEffect = (meeting: Meeting) => Warning | null;

type AnswerUse = 'returned' | 'in-result' | 'used-up';

interface Tools extends HandlerData {
  /** Whether a call reaches a client of another service. */
  readonly leavesProcess: (call: CallNode) => boolean;
  readonly useOf: (call: CallNode) => AnswerUse;
  readonly trustsNames: boolean;
}

/** An answer that is used up this many calls below the handler is no part of the handler's work, whatever ids it shares with that. */
const FAR_BELOW = 2;

/** A publish that lies nearer to the handler than this many calls is what the call is for, whatever it answers. */
const NEAREST_PUBLISH = 3;

export function sideEffectsIn(state: InterpreterState): FindSideEffect {
  const data = handlerDataIn(state.program);
  const hasOutsideEffect = oncePerObject((call: CallFact) => listOutsideEffects(state, call).length > 0);
  const uses = new Map<Located<CallFact> | null, AnswerUse>();
  const tools: Tools = {
    ...data,
    leavesProcess: (node) => {
      const call = data.callAt(node);
      return call !== null && hasOutsideEffect(call.fact);
    },
    useOf: (node) => uses.getOrInsertComputed(data.callAt(node), (call) => findAnswerUse(state.program, call)),
    trustsNames: !state.disabledHeuristics.has(LOOKUP_FUNCTION.id),
  };
  return (meeting) => findLazyWrite(meeting, tools) ?? findByProduct(meeting, tools) ?? findOwnRows(meeting, tools);
}

/** A function writes only at times, in order to answer: it makes a missing key, or renews a token. */
function findLazyWrite(meeting: Meeting, tools: Tools): Warning | null {
  const calls = listCalls(meeting.pair.write.stack, meeting);
  const at = calls.findLastIndex(({ body }) => answersWithout(body, 'write'));
  const [first, asked] = [calls[0], calls[at]];
  if (first === undefined || asked === undefined) return null;
  const way = calls.slice(0, at + 1);
  const user = way.findLastIndex((call, index) => index === 0 || tools.useOf(call) !== 'returned');
  const end = way.findLastIndex((call, index) => index === 0 || tools.useOf(call) === 'used-up');
  if (calls[user]?.result === 'dropped') return null;
  const warning = (): Warning =>
    toWarning(asked, `'${asked.callee.name}' is called for its answer, and writes only at times, on the way to that.`);
  if ((end >= FAR_BELOW && calls[end]?.result !== 'dropped') || (user > 0 && tools.leavesProcess(first)))
    return warning();
  const links = tools.linksOf(meeting);
  if (links === null) return null;
  if (!links.sharesVariable && !(links.sendsAnswer && (user === 0 || links.isWriteGivenData))) return warning();
  return tools.trustsNames && isNamedLookup(asked) ? { ...warning(), heuristic: LOOKUP_FUNCTION.id } : null;
}

/** `ensureAccount` and `findOrCreate` say that they write. */
function isNamedLookup({ callee: { name } }: CallNode): boolean {
  const own = name.slice(name.lastIndexOf('.') + 1);
  return BACKFILLING_LOOKUP.test(own) && !MUTATING_LOOKUP.test(own) && !own.startsWith('ensure');
}

/** A call publishes far below, on the way to its answer: a meter counts the bytes of a request. */
function findByProduct(meeting: Meeting, tools: Tools): Warning | null {
  const calls = listCalls(meeting.pair.publish.stack, meeting);
  const [first] = calls;
  if (first === undefined || calls.length < NEAREST_PUBLISH || first.result !== undefined) return null;
  const isRequest = tools.leavesProcess(first);
  const links = isRequest || answersWithout(first.body, 'publish') ? tools.linksOf(meeting) : null;
  if (links === null || links.sharesVariable || links.sendsAnswer) return null;
  if (links.writesAnswer && links.isPublishGivenData && !isRequest) return null;
  const text = `'${first.callee.name}' is called for its answer, and publishes on the way to that, with no data of the write.`;
  return toWarning(first, text);
}

/** One step of a sweep publishes the rows that it reads itself, and another has written to another table. */
function findOwnRows(meeting: Meeting, tools: Tools): Warning | null {
  const { write, publish } = meeting.pair;
  const [[first], { target }] = [listCalls(publish.stack, meeting), write.effect];
  if (first === undefined || target === null || publish.rows?.includes(target) !== false) return null;
  const links = tools.linksOf(meeting);
  if (links === null || links.isPublishGivenData || links.sendsAnswer || links.writesAnswer) return null;
  return toWarning(first, `'${first.callee.name}' publishes rows that it reads itself, and another table is written.`);
}

function toWarning({ span, line }: CallNode, evidence: string): Warning {
  return { reason: 'side-effect', text: `The message does not announce the write: ${evidence}`, file: span.file, line };
}

/** Returns the calls below the handler, without those by which a wrapper gets back to a closure of its caller. */
function listCalls(stack: readonly CallNode[], { depth, handler }: Meeting): readonly CallNode[] {
  const calls: CallNode[] = [];
  for (const call of stack.slice(depth)) {
    const isIn = (outer: Span): boolean => call.callee !== call.home && isWithin(call.callee.span, outer);
    const owner = calls.findLastIndex(({ callee }) => isIn(callee.span));
    if (owner >= 0 || isIn(handler)) calls.length = owner + 1;
    else calls.push(call);
  }
  return calls;
}

/** Tells whether the caller returns a call's answer as it is, as in `const found = await find(id); return found;`, or something made from it. */
function findAnswerUse(program: Program, call: Located<CallFact> | null): AnswerUse {
  const [fn] = call === null ? [] : listFunctionsAround(program, toSpan(call));
  if (call === null || fn === undefined) return 'returned';
  const { file, fact } = call;
  const steps = allSteps(fn.body);
  const results = steps.flatMap((step) => (step.kind === 'return' ? (step.value ?? []) : []));
  const names = steps.flatMap((step) =>
    step.kind === 'declare' && step.value !== null && encloses(step.value, fact) ? boundNames(step.binding) : [],
  );
  const isAnswer = (e: Expression): boolean =>
    e.kind === 'await' || e.kind === 'cast'
      ? isAnswer(e.of)
      : e === fact || (e.kind === 'name' && names.includes(e.name));
  if (results.some(isAnswer)) return 'returned';
  const { expressions } = findOrigins(
    program,
    results.map((e) => ({ file, fact: e })),
  );
  return expressions.some((each) => each.fact === fact) ? 'in-result' : 'used-up';
}
