/** Reads an `outboxEvent` that stands in the code, with the steps of its function from there on. */
import type { Finding } from '../../../../core/finding.js';
import { isWithin, type Place } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction, isInside, lineOf, type FunctionNode } from '../../../../editing/ast.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import { Verdict } from '../../../engine/verdict.js';
import type { Code } from '../../reading/code/code.js';
import { findEventOf, isEventCall, listStoredPublishers } from '../../reading/code/event-syntax.js';
import { Budget, isTooLarge } from '../../reading/code/limits.js';
import { fileOf, levelsOf, rangeOf, type Level, type TraceFrame, type TraceStep } from '../../reading/code/steps.js';
import { rootFrame } from '../../reading/region/sync-region.js';
import { Tracer } from '../../reading/trace/tracer.js';

export interface WrittenEvent {
  readonly code: Code;
  /** The call of `outboxEvent`. */
  readonly call: ts.CallExpression;
  readonly frame: TraceFrame;
  readonly stores: readonly ts.CallExpression[];
  readonly sends: readonly ts.CallExpression[];
  readonly discards: readonly ts.CallExpression[];
  /** The findings whose messages it stores. */
  readonly findings: readonly Finding[];
  /** Each of those calls is an `await` here. Its publishers have no steps. */
  readonly steps: readonly TraceStep[];
}

/** A line that stands between a patch and its protection. */
export interface PatchFault extends Place {
  readonly code: RefusalCode;
  readonly problem: string;
  readonly fix: string;
}

export function toFault(code: RefusalCode, node: ts.Node, problem: string, fix: string): PatchFault {
  return { code, file: fileOf(node), line: lineOf(node), problem, fix };
}

/** Returns the events that store the findings' messages. */
export function listWrittenEvents(code: Code, fn: FunctionNode, findings: readonly Finding[]): readonly WrittenEvent[] {
  const calls = findings.flatMap(({ event }) => (event && code.callAt(event.span)) ?? []);
  return [...new Set(calls)].filter(isEventCall).map((call) => readEvent(code, fn, call, findings));
}

function readEvent(code: Code, fn: FunctionNode, call: ts.CallExpression, all: readonly Finding[]): WrittenEvent {
  const host = enclosingFunction(call) ?? fn;
  const list = (method: Parameters<typeof findEventOf>[1]): readonly ts.CallExpression[] =>
    callsIn(host).filter((each) => findEventOf(each, method) === call);
  const [stores, sends, discards] = [list('store'), list('send'), list('discard')];
  const body = host.body !== undefined && ts.isBlock(host.body) ? host.body.statements : [];
  const last = body.findLastIndex((each) => [...stores, ...sends].some((one) => isInside(one, each)));
  const frame = rootFrame(
    host,
    body.slice(0, last + 1).filter(({ end }) => end >= call.end),
  );
  const findings = all.filter((each) => findStoredCall(call, each) !== undefined);
  return { code, call, frame, stores, sends, discards, findings, steps: traceAnySize(code, findings, frame) };
}

/** Returns the place of the outermost call in a publisher of the event that leads to a finding's publish. */
export function findStoredCall(event: ts.CallExpression, { publish }: Finding): Finding['publish']['span'] | undefined {
  const publishers = listStoredPublishers(event).map(rangeOf);
  return [...publish.path, publish].find(({ span }) => publishers.some((each) => isWithin(span, each)))?.span;
}

/** In code that is too large for a full trace, a large helper counts as one unknown call. */
export function traceAnySize(code: Code, findings: readonly Finding[], frame: TraceFrame): readonly TraceStep[] {
  const budget = new Budget();
  const trace = (): readonly TraceStep[] =>
    new Tracer(code, findings, new Verdict({}))
      .forOneWriteScope(budget)
      .followingSessions()
      .listingEvents()
      .trace(frame, { isBounded: false });
  try {
    return trace();
  } catch (error) {
    if (!isTooLarge(error)) throw error;
    budget.isSpent = true;
    return trace();
  }
}

/** Returns the steps of some of an event's own calls. */
export function listSteps({ steps }: WrittenEvent, calls: readonly ts.Node[]): readonly TraceStep[] {
  return steps.filter(({ node }) => calls.includes(node));
}

/** Returns the call of the runtime's `transaction` around a step. */
export function findAddedTransaction(code: Code, step: Level): Level | undefined {
  return levelsOf(step).find(({ node }) => code.generatedName(node) === 'transaction');
}

/** Returns the options of an `outboxEvent` that are written out. */
export function listOptions({ arguments: [, options] }: ts.CallExpression): readonly string[] {
  const properties = options !== undefined && ts.isObjectLiteralExpression(options) ? options.properties : [];
  return properties.map((each) => each.name?.getText() ?? '');
}
