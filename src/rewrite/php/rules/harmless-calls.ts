/**
 * Applies the user's answer `harmless`: nobody can tell whether a write had committed when a method ran. A scope of one write
 * then need not commit before it, which can close a gap. The answer is kept for that method in the whole project. It
 * covers the outside calls below it, and never a query or a publish.
 */
import { oncePerObject } from '../../../core/memo.js';
import { fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { harmlessId, isHarmless, type DeclarableCall } from '../../engine/questions/protection.js';
import { isClosure, nameOf, type Located } from '../reading/source/nodes.js';
import { classAround } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { receiverClass } from '../reading/trace/external-calls.js';
import { levelsOf, publishesAmong, writesAmong, type TraceFrame, type TraceStep } from '../reading/trace/steps.js';
import type { Plan, ScopePlan } from './plan-state.js';

/** Whether the user has declared a step harmless. If so, the answer is recorded as one that the plan used. */
export function isDeclaredHarmless({ code, verdict }: Plan, step: TraceStep): boolean {
  const answerTo = (id: string): string | undefined => verdict.answered[id] ?? verdict.answerTo(id);
  if (!verdict.hasAnswer(isHarmless) || !isDeclarable(code, step)) return false;
  const calls = [identifyCall(code, step), ...listCalledFrames(step).map(identifyMethod)];
  const id = calls.map(harmlessId).find((each) => isHarmless(answerTo(each)));
  if (id !== undefined) verdict.answered[id] = answerTo(id) ?? 'harmless';
  return id !== undefined;
}

/**
 * Returns the method to declare harmless so that a step needs no commit, or null if no answer can cover it. That is the
 * outermost one that neither writes nor publishes. A method of the project is preferred to a library's, whose answer
 * would cover far more than the user has looked at.
 */
export function findDeclarableCall({ code, steps }: ScopePlan, step: TraceStep): DeclarableCall | null {
  if (!isDeclarable(code, step)) return null;
  const frames = listCalledFrames(step).filter((frame) => !findFrames(publishesAmong(steps)).has(frame));
  const frame = frames.find((each) => !findFrames(writesAmong(steps)).has(each)) ?? frames.at(-1);
  return frame === undefined ? identifyCall(code, step) : identifyMethod(frame);
}

/** Returns the frames in which some steps run, directly or through calls. */
const findFrames = oncePerObject(
  (steps: readonly TraceStep[]): ReadonlySet<TraceFrame> => new Set(steps.flatMap(levelsOf).map(({ frame }) => frame)),
);

function isDeclarable(code: PhpCode, step: TraceStep): boolean {
  // A barrier with a fractional index is no call of the trace.
  if (!/^(?:external|library|cache-read|lock|unlock)$/.test(step.kind) || !Number.isInteger(step.index)) return false;
  // A bundle's write, whose hooks run the project's own code.
  return !code.isPublish(step) && code.resolved(step)?.effects.write !== true;
}

/** Returns the runs of the project's methods that lead to a step, outermost first. */
function listCalledFrames(step: TraceStep): readonly TraceFrame[] {
  return levelsOf(step).flatMap(({ frame }) => (frame.caller === null || isClosure(frame.fn) ? [] : frame));
}

function identifyMethod({ file, fn }: TraceFrame): DeclarableCall {
  const owner = classAround({ file, node: fn })?.name;
  const name = nameOf(file, fn);
  return { file: file.path, name: owner === undefined ? name : `${shortName(owner)}.${name}` };
}

/** Names what a call outside the project runs. One on an unknown class is known only by its text, within its file. */
function identifyCall(code: PhpCode, call: Located): DeclarableCall {
  const { file, node } = call;
  const name = nameOf(file, node);
  if (node.type === 'function_call_expression' && /^(?!call_user_func)\w+$/.test(name)) return { library: 'PHP', name };
  const library = node.type === 'function_call_expression' ? null : receiverClass(code, call, code.resolved(call));
  if (library !== null && name !== '') return { library, name };
  const receiver = fieldOf(node, 'object');
  const text = receiver === undefined ? sourceOf(file, node) : `${sourceOf(file, receiver)}->${name}`;
  return { file: file.path, name: text.replace(/\s+/g, '') };
}
