// Finds evidence that a write or its message is only a side effect of a call that has another purpose.
import { oncePerObject } from '../../core/memo.js';
import { isWithin, type Span } from '../../core/place.js';
import type { Warning } from '../../core/warning.js';
import type { CallFact, Expression } from '../../ir/facts.js';
import { allSteps, boundNames } from '../../ir/visit.js';
import type { CallNode } from '../domain/effects.js';
import {
  BACKFILLING_LOOKUP,
  CREDENTIAL_FUNCTION,
  LOOKUP_FUNCTION,
  MUTATING_LOOKUP,
} from '../heuristics/bookkeeping.js';
import type { InterpreterState } from '../interpreter/state.js';
import { answersWithoutWrite } from '../paths/answers.js';
import type { Program } from '../symbols/program.js';
import { handlerDataIn, type HandlerData, type Meeting } from './handler-data.js';
import { listOutsideEffects } from './outside-calls.js';
import { encloses, listExpressionsIn, listFunctionsAround, toSpan, type Located } from './site.js';

/** Returns the evidence that the message of a pair does not announce its write, or null. */
export type FindSideEffect = (meeting: Meeting) => Warning | null;

interface Tools extends HandlerData {
  readonly program: Program;
  /** Whether a call makes a request over HTTP. */
  readonly makesRequest: (call: CallNode) => boolean;
  /** Whether the caller returns the call's answer as its own. */
  readonly isPassedOn: (call: CallNode) => boolean;
  readonly trustsNames: boolean;
}

/** A publish that lies nearer to the handler than this many calls is what the call is for, whatever it answers. */
const NEAREST_PUBLISH = 3;

export function sideEffectsIn(state: InterpreterState): FindSideEffect {
  const { program } = state;
  const data = handlerDataIn(program);
  const ofCall = (test: (call: Located<CallFact>) => boolean): ((node: CallNode) => boolean) => {
    const known = oncePerObject(test);
    return (node) => {
      const call = data.callAt(node);
      return call !== null && known(call);
    };
  };
  const tools: Tools = {
    ...data,
    program,
    makesRequest: ofCall(({ fact }) => listOutsideEffects(state, fact).some((effect) => effect.startsWith('http'))),
    isPassedOn: ofCall((call) => isReturnedAsItIs(program, call)),
    trustsNames: !state.disabledHeuristics.has(LOOKUP_FUNCTION.id),
  };
  return (meeting) => findLazyWrite(meeting, tools) ?? findByProduct(meeting, tools) ?? findOwnRows(meeting, tools);
}

/**
 * A function writes only at times, in order to answer: it makes a missing key, or renews a token. An idempotent operation has the
 * same shape, so the message must be about other data, or the function must be named for a credential.
 */
function findLazyWrite(meeting: Meeting, tools: Tools): Warning | null {
  const calls = listCalls(meeting.pair.write.stack, meeting);
  const asked = calls.flatMap((call, at) => {
    if (!answersWithoutWrite(call.body)) return [];
    const user = calls.findLastIndex((each, index) => index === 0 || (index <= at && !tools.isPassedOn(each)));
    return calls[user]?.result === 'dropped' ? [] : { call, isUsedByHandler: user === 0 };
  });
  const warn = ({ call }: (typeof asked)[number]): Warning =>
    toWarning(call, `'${call.callee.name}' is called for its answer, and writes only at times, on the way to that.`);
  const innermost = asked.at(-1);
  if (innermost === undefined) return null;
  const credential = asked.findLast(
    ({ call, isUsedByHandler }) =>
      CREDENTIAL_FUNCTION.test(call.callee.name) && (!isUsedByHandler || isNamedLookup(call)),
  );
  if (credential !== undefined && tools.trustsNames) return { ...warn(credential), heuristic: LOOKUP_FUNCTION.id };
  const links = tools.linksOf(meeting);
  // A message without data may only wake up whoever reads the row.
  if (links === null || links.sharesVariable || !links.isPublishGivenData) return null;
  return links.sendsAnswer && (innermost.isUsedByHandler || links.isWriteGivenData) ? null : warn(innermost);
}

/** `ensureKey` and `findOrCreateKey` say that they write. */
function isNamedLookup({ callee: { name } }: CallNode): boolean {
  const own = name.slice(name.lastIndexOf('.') + 1);
  return BACKFILLING_LOOKUP.test(own) && !MUTATING_LOOKUP.test(own) && !own.startsWith('ensure');
}

/** A request publishes far below, as a meter of its bytes does, and a later write shares no data with that message. */
function findByProduct(meeting: Meeting, tools: Tools): Warning | null {
  const calls = listCalls(meeting.pair.publish.stack, meeting);
  const [first] = calls;
  if (first === undefined || calls.length < NEAREST_PUBLISH || meeting.pair.order !== 'after') return null;
  const links = tools.makesRequest(first) ? tools.linksOf(meeting) : null;
  if (links === null || links.sharesVariable) return null;
  return toWarning(
    first,
    `'${first.callee.name}' makes a request, and publishes on the way, with no data of the later write.`,
  );
}

/** One step of a sweep publishes the rows that it reads itself, and another step has written to a table that it does not name. */
function findOwnRows(meeting: Meeting, tools: Tools): Warning | null {
  const { write, publish } = meeting.pair;
  const { target } = write.effect;
  if (target === null || publish.rows?.includes(target) !== false) return null;
  const calls = listCalls(publish.stack, meeting);
  const [first] = calls;
  if (first === undefined || listCalls(write.stack, meeting).length === 0) return null;
  const links = tools.linksOf(meeting);
  if (links === null || links.isPublishGivenData || links.isWriteGivenData || links.sendsAnswer) return null;
  if (calls.some(({ callee }) => namesTable(tools.program, callee.span, target))) return null;
  return toWarning(first, `'${first.callee.name}' publishes rows that it reads itself, and another table is written.`);
}

/** Whether a function names a table, as in a join, in the singular or the plural. */
function namesTable(program: Program, fn: Span, table: string): boolean {
  const plain = (text: string): string => text.toLowerCase().replaceAll('_', '');
  const stem = plain(table).replace(/(?:ies|e?s|y)$/, '');
  return listExpressionsIn(program, fn).some((e) => {
    const names = e.kind === 'object' ? e.properties.map(({ name }) => name ?? '') : 'name' in e ? [e.name] : [];
    const texts = e.kind === 'string' ? [e.value] : e.kind === 'template' ? [e.text] : names;
    return texts.some((text) => plain(text).includes(stem));
  });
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

/** True for `return find(id)` and `const found = await find(id); return found;`. */
function isReturnedAsItIs(program: Program, call: Located<CallFact>): boolean {
  const steps = allSteps(listFunctionsAround(program, toSpan(call))[0]?.body ?? []);
  const names = steps.flatMap((step) =>
    step.kind === 'declare' && step.value !== null && encloses(step.value, call.fact) ? boundNames(step.binding) : [],
  );
  const isAnswer = (e: Expression): boolean =>
    e.kind === 'await' || e.kind === 'cast'
      ? isAnswer(e.of)
      : e === call.fact || (e.kind === 'name' && names.includes(e.name));
  return steps.some((step) => step.kind === 'return' && step.value !== null && isAnswer(step.value));
}
