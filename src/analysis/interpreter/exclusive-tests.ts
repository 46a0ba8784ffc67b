// Finds consecutive `if` statements of which at most one runs, so that no path leads through two of them.
import type { Expression, Step } from '../../ir/facts.js';
import { dotted, visitExpression, visitSteps } from '../../ir/visit.js';

type If = Extract<Step, { kind: 'if' }>;

/** A test of a value against a constant, `message.kind === 'paid'`, or of whether a flag is set: `dry`, `!dry`. */
interface Test {
  readonly subject: string;
  readonly constant: string;
  readonly isFlag: boolean;
}

/** The steps of a closure, by its id. */
type BodyOf = (id: number) => readonly Step[];

const cache = new WeakMap<readonly Step[], readonly Step[]>();

/** Rewrites consecutive, mutually exclusive tests as an else-if chain: `if (kind === PAID) …; if (kind === SENT) …`. */
export function asChoices(steps: readonly Step[], bodyOf: BodyOf): readonly Step[] {
  if (steps.length < 2) return steps;
  let result = cache.get(steps);
  if (result === undefined)
    cache.set(
      steps,
      (result = steps.some((step, index) => step.kind === 'if' && steps[index + 1]?.kind === 'if')
        ? nestExclusiveIfs(steps, bodyOf)
        : steps),
    );
  return result;
}

/** Nests each run of exclusive `if` steps, so that each is the `else` of the one before. */
function nestExclusiveIfs(steps: readonly Step[], bodyOf: BodyOf): readonly Step[] {
  const result: Step[] = [];
  for (let at = 0; at < steps.length;) {
    const exclusive = leadingExclusiveIfs(steps.slice(at), bodyOf);
    result.push(
      exclusive.length > 1
        ? exclusive.reduceRight((next, step) => ({ ...step, otherwise: [next] }))
        : (steps[at] as Step),
    );
    at += Math.max(exclusive.length, 1);
  }
  return result;
}

/** Returns the leading `if` steps whose tests are mutually exclusive. */
function leadingExclusiveIfs(steps: readonly Step[], bodyOf: BodyOf): readonly If[] {
  const exclusive: If[] = [];
  const constants = new Set<string>();
  let first: Test | null = null;
  for (const step of steps) {
    const test = step.kind === 'if' && step.otherwise.length === 0 ? testOf(step.test) : null;
    if (
      step.kind !== 'if' ||
      test === null ||
      (first !== null && (test.subject !== first.subject || test.isFlag !== first.isFlag)) ||
      constants.has(test.constant)
    )
      break;
    exclusive.push(step);
    constants.add(test.constant);
    first ??= test;
    if (assigns(step.then, test.subject, bodyOf)) break;
  }
  return exclusive;
}

function testOf(test: Expression): Test | null {
  // Of `state === 'granted' && isNew`, only the comparison counts.
  if (test.kind === 'choice' && !test.yieldsFirst && test.arms.length === 1)
    return [test.first, ...test.arms].map(testOf).find((part) => part?.isFlag === false) ?? null;
  if (test.kind === 'name') return { subject: test.name, constant: 'true', isFlag: true };
  if (test.kind === 'other' && test.operator === '!' && test.parts[0]?.kind === 'name')
    return { subject: test.parts[0].name, constant: 'false', isFlag: true };
  if (test.kind !== 'other' || (test.operator !== '===' && test.operator !== '==')) return null;
  const [left, right] = test.parts as [Expression, Expression];
  const [subject, constant] = [dotted(left), constantOf(right)];
  return subject === null || constant === null ? null : { subject, constant, isFlag: false };
}

/** Returns the text of a literal, or of a capitalized name such as a constant or enum member. */
function constantOf(e: Expression): string | null {
  if (e.kind === 'string' || e.kind === 'number') return JSON.stringify(e.value);
  const name = dotted(e);
  return name !== null && /^[A-Z]/.test(name) ? name : null;
}

/** True if the steps or their closures assign to `subject`, also by destructuring: `[order] = await save()`. */
function assigns(steps: readonly Step[], subject: string, bodyOf: BodyOf): boolean {
  let result = false;
  visitSteps(steps, (e) => {
    if (e.kind === 'function') result ||= assigns(bodyOf(e.id), subject, bodyOf);
    if (e.kind === 'assign')
      visitExpression(e.target, (target) => {
        result ||= dotted(target) === subject;
      });
  });
  return result;
}
