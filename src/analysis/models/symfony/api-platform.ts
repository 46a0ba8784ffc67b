import type { Expression } from '../../../ir/facts.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { constantText, constantValue } from '../php/classes.js';
import type { Listener } from './listeners.js';

/** API Platform's `EventPriorities` of `kernel.view`. https://api-platform.com/docs/core/events/ */
const VIEW_PRIORITIES: Readonly<Record<string, number>> = {
  PRE_VALIDATE: 65,
  POST_VALIDATE: 63,
  PRE_WRITE: 33,
  POST_WRITE: 31,
  PRE_SERIALIZE: 17,
  POST_SERIALIZE: 15,
  PRE_RESPOND: 9,
};
/** The priority of API Platform's listener that flushes. Higher priorities run first. */
const WRITE_LISTENER = 32;
/** The priority of the listener that serializes, and so calls the project's normalizers. */
export const SERIALIZE_LISTENER = 16;
/** The priority of the listener that sets the response. A listener with a lower priority runs only for other controllers. */
const RESPOND_LISTENER = 8;

const API_PRIORITY = /^\\?ApiPlatform\\.*EventPriorities::(\w+)$/;
const VIEW = /^kernel\.view$|\\KernelEvents::VIEW$|\\ViewEvent$/;
const RESPONSE =
  /^kernel\.(?:response|terminate)$|\\KernelEvents::(?:RESPONSE|TERMINATE)$|\\(?:Response|Terminate)Event$/;

export function isViewEvent(subject: string): boolean {
  return VIEW.test(subject);
}

/** Returns a listener's priority as text: a number, a constant, or a constant with an offset such as `…::POST_WRITE -1`. */
export function priorityText(state: InterpreterState, file: string, e: Expression | undefined): string | null {
  const literal = constantValue(state, file, e);
  if (literal?.kind === 'number') return String(literal.value);
  const [negated, other] = literal?.kind === 'other' && literal.operator === '-' ? literal.parts : [];
  if (negated?.kind === 'number' && other === undefined) return String(-negated.value);
  if (e?.kind !== 'other') return constantText(state, file, e);
  const [base, offset] = e.parts;
  if (offset?.kind !== 'number' || (e.operator !== '+' && e.operator !== '-')) return null;
  const text = priorityText(state, file, base);
  return text === null ? null : `${text} ${e.operator}${offset.value}`;
}

/** Returns the value of one of API Platform's constants, if it is known. */
export function findApiPriority(constant: string): number | undefined {
  return VIEW_PRIORITIES[API_PRIORITY.exec(constant)?.[1] ?? ''];
}

/** Returns whether API Platform calls a listener before or after it flushes the resource. Null if neither. `subject` is the event. */
export function orderToApiWrite(state: InterpreterState, { subject, attributes }: Listener): 'before' | 'after' | null {
  const [base = '', offset = '0'] = (attributes['priority'] ?? '').split(' ');
  const constant = API_PRIORITY.exec(base)?.[1];
  if (constant !== undefined && RESPONSE.test(subject)) return 'after';
  if (!VIEW.test(subject) || (constant === undefined && !usesApiPlatform(state))) return null;
  const priority = (constant === undefined ? Number(base) : (VIEW_PRIORITIES[constant] ?? 0)) + Number(offset);
  return priority > WRITE_LISTENER ? 'before' : priority > RESPOND_LISTENER ? 'after' : null;
}

function usesApiPlatform({ program }: InterpreterState): boolean {
  return [...program.importedModules()].some((name) => name.startsWith('ApiPlatform\\'));
}
