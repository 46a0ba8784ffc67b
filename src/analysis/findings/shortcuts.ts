// Finds a direct publish that a setting puts in the place of a write to the project's own outbox, as tests do.
import { OUTBOX } from '../../core/finding.js';
import { oncePerObject, oncePerPair } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { Expression, FunctionFact, Range, Step } from '../../ir/facts.js';
import { allSteps, dotted, expressionsBelow, hasPart, stepsBelow } from '../../ir/visit.js';
import type { PublishEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { SETTING_NAME } from '../heuristics/outboxes.js';
import { commonStackDepth } from '../paths/stack-depth.js';
import type { Program } from '../symbols/program.js';

/** Tells whether a publish is such a shortcut, given all publishes of its entry. */
export type IsShortcut = (publish: Occurrence<PublishEffect>, all: readonly Occurrence<PublishEffect>[]) => boolean;

/** A condition, and the code that runs if it is true and if it is false. */
interface Fork {
  readonly test: Expression;
  readonly sides: readonly [readonly Expression[], readonly Expression[]];
}

/** Where the names of a condition are looked up. */
interface Context {
  readonly program: Program;
  readonly file: string;
  readonly fn: FunctionFact | undefined;
  readonly depth: number;
}

const MAX_DEPTH = 6;

export function isShortcutIn(program: Program): IsShortcut {
  // Many pairs of occurrences part at the same two calls.
  const isChosenBySetting = oncePerPair((stored: Span, sent: Span): boolean => {
    const fn = program.facts(sent.file).functions.findLast((each) => encloses(each, sent) && encloses(each, stored));
    if (fn === undefined) return false;
    const context = { program, file: sent.file, fn, depth: 0 };
    return listForks(fn).some(({ test, sides }) => {
      const [storing, sending] = [findSide(sides, stored), findSide(sides, sent)];
      if (storing < 0 || sending < 0 || storing === sending) return false;
      // An outbox that has to be turned on is not there by default.
      return isSetting(context, test) && decideByDefault(context, test) !== (sending === 0);
    });
  });
  return (publish, all) =>
    listOutboxWrites(all).some((write) => {
      const depth = commonStackDepth({ write, publish });
      const stored = write.stack[depth]?.span ?? write.effect.span;
      const sent = publish.stack[depth]?.span ?? publish.effect.span;
      return stored.file === sent.file && isChosenBySetting(stored, sent);
    });
}

const listOutboxWrites = oncePerObject((all: readonly Occurrence<PublishEffect>[]) =>
  all.filter(({ effect }) => effect.bus === OUTBOX),
);

function encloses(outer: Range, inner: Range): boolean {
  return outer.start <= inner.start && inner.end <= outer.end;
}

function findSide(sides: Fork['sides'], span: Span): number {
  return sides.findIndex((side) => side.some((e) => encloses(e, span)));
}

const listForks = oncePerObject(({ body }: FunctionFact): readonly Fork[] => {
  const ofSteps = (steps: readonly Step[]): readonly Fork[] =>
    steps.flatMap((step, index) => {
      const below = ofSteps(stepsBelow(step));
      if (step.kind !== 'if') return below;
      const toSide = (own: readonly Step[]): readonly Expression[] =>
        expressionsBelow(isLeft(own) ? own : [...own, ...steps.slice(index + 1)]);
      return [{ test: step.test, sides: [toSide(step.then), toSide(step.otherwise)] }, ...below];
    });
  const ternaries = expressionsBelow(body).flatMap((e): Fork[] =>
    e.kind === 'choice' && e.arms.length === 2 ? [{ test: e.first, sides: [e.arms.slice(0, 1), e.arms.slice(1)] }] : [],
  );
  return [...ofSteps(body), ...ternaries];
});

function isLeft(steps: readonly Step[]): boolean {
  const last = steps.at(-1);
  return last?.kind === 'block' ? isLeft(last.body) : last?.kind === 'return' || last?.kind === 'jump';
}

/** Whether a condition asks only for the environment or the configuration, and not for what its function was given. */
function isSetting(context: Context, test: Expression): boolean {
  if (test.kind === 'choice') return [test.first, ...test.arms].every((part) => isSetting(context, part));
  if (test.kind === 'other' && test.operator === '!') return test.parts.every((part) => isSetting(context, part));
  const isGiven = (e: Expression): boolean =>
    e.kind === 'name' &&
    context.fn?.parameters.some(({ binding }) => binding.kind === 'name' && binding.name === e.name) === true;
  if (hasPart(test, isGiven)) return false;
  if (test.kind === 'string' || test.kind === 'boolean') return true;
  const definition = findDefinition(context, test);
  if (definition !== null && isSetting(...definition)) return true;
  return hasPart(test, (e) => (e.kind === 'name' || e.kind === 'member') && SETTING_NAME.test(e.name));
}

/** Evaluates a condition in production, with no other environment variable set. Null if the code does not tell. */
function decideByDefault(context: Context, test: Expression): boolean | null {
  const value = evaluateByDefault(context, test);
  return value === null ? null : Boolean(value);
}

function evaluateByDefault(context: Context, e: Expression): string | boolean | undefined | null {
  if (e.kind === 'string' || e.kind === 'boolean') return e.value;
  if (e.kind === 'member' && dotted(e.object) === 'process.env')
    return e.name === 'NODE_ENV' ? 'production' : undefined;
  if (e.kind === 'choice' && e.arms.length === 1) {
    const first = evaluateByDefault(context, e.first);
    if (first === null) return null;
    return Boolean(first) === e.yieldsFirst ? first : evaluateByDefault(context, e.arms[0] as Expression);
  }
  if (e.kind === 'other') {
    const parts = e.parts.map((part) => evaluateByDefault(context, part));
    if (parts.includes(null)) return null;
    if (e.operator === '!' || e.operator === 'absent') return !parts[0];
    if (e.operator === 'present') return parts[0] !== undefined;
    return /^[!=]==?$/.test(e.operator ?? '') ? (parts[0] === parts[1]) === e.operator?.startsWith('=') : null;
  }
  const definition = findDefinition(context, e);
  return definition === null ? null : evaluateByDefault(...definition);
}

/** Returns the value of a variable, or what a function of one statement returns. */
function findDefinition(context: Context, e: Expression): readonly [Context, Expression] | null {
  const { program, file, fn, depth } = context;
  const name = dotted(e.kind === 'call' ? e.callee : e);
  if (name === null || depth === MAX_DEPTH) return null;
  const local = findDeclared(fn?.body ?? [], name);
  const symbol = local === null ? program.lookup(file, name) : null;
  const home = symbol !== null && 'file' in symbol ? symbol.file : file;
  const value = symbol?.kind === 'variable' ? findDeclared(program.facts(home).top, symbol.name) : local;
  const inner = { program, file: home, fn: local === null ? undefined : fn, depth: depth + 1 };
  if (e.kind !== 'call') return value === null ? null : [inner, value];
  const called = symbol?.kind === 'function' ? symbol : value;
  if (called?.kind !== 'function') return null;
  const callee = program.functionFact(home, called.id);
  const [first] = callee.body;
  return first?.kind === 'return' && first.value !== null ? [{ ...inner, fn: callee }, first.value] : null;
}

function findDeclared(steps: readonly Step[], name: string): Expression | null {
  for (const step of allSteps(steps))
    if (step.kind === 'declare' && step.binding.kind === 'name' && step.binding.name === name) return step.value;
  return null;
}
