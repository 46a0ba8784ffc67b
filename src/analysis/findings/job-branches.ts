// Splits a worker into the branches that it chooses by the job's name, with a `switch` or with `if`.
import type { JobBranch } from '../../core/finding.js';
import type { BindingFact, Expression, FunctionFact, Step } from '../../ir/facts.js';
import { allSteps, dotted, expressionsBelow, expressionsOf } from '../../ir/visit.js';
import { mayVary, type FunctionValue } from '../domain/values.js';
import { LOG_CALL } from '../heuristics/buses.js';
import { evaluate } from '../interpreter/evaluate.js';
import { moduleFrame } from '../interpreter/modules.js';
import { lineAt, type InterpreterState } from '../interpreter/state.js';

interface Arm {
  /** Empty for the default, and for a case that runs on into the next. */
  readonly labels: readonly Expression[];
  readonly steps: readonly Step[];
}

type IsJobName = (e: Expression) => boolean;

const IDLE_CALL = /^(?:JSON\.stringify|String|Error|Promise\.(?:resolve|reject))$/;

export function findJobBranches(state: InterpreterState, { file, id, self }: FunctionValue): readonly JobBranch[] {
  const fact = state.program.functionFact(file, id);
  const spellings = listSpellings(fact);
  const isJobName: IsJobName = (e) => spellings.includes(toText(e));
  const readLabel = (label: Expression): readonly string[] => {
    const value = evaluate(state, { ...moduleFrame(state, file), self }, label);
    return value.kind === 'string' && !mayVary(value) ? [value.value] : [];
  };
  return splitArms(fact.body, isJobName).flatMap(({ labels, steps }) => {
    const parts = expressionsOf(steps);
    if (parts.length === 0) return [];
    const start = Math.min(...[...labels, ...parts].map((each) => each.start));
    const end = Math.max(...parts.map((each) => each.end));
    return {
      jobs: labels.flatMap(readLabel),
      span: { file, start, end },
      line: lineAt(state, file, start),
      endLine: lineAt(state, file, end),
      isIdle: expressionsBelow(steps).every(isIdle),
    };
  });
}

/** Returns the jobs whose branches have an inbox, if some do and another that does anything has none. Otherwise null. */
export function findInboxJobs(
  branches: readonly JobBranch[],
  hasInbox: (branch: JobBranch) => boolean,
): readonly string[] | null {
  const covered = branches.filter(hasInbox);
  const open = branches.filter((each) => !each.isIdle && !covered.includes(each));
  if (covered.length === 0 || open.length === 0) return null;
  return covered.flatMap(({ jobs }) => jobs).filter((job) => !open.some(({ jobs }) => jobs.includes(job)));
}

function isIdle(e: Expression): boolean {
  if (e.kind === 'call') return IDLE_CALL.test(toText(e.callee)) || LOG_CALL.test(toText(e.callee));
  if (e.kind === 'new') return /(?:Error|Exception)$/.test(toText(e.callee));
  return e.kind !== 'assign';
}

function toText(e: Expression): string {
  if (e.kind === 'cast') return toText(e.of);
  return e.kind === 'member' ? `${toText(e.object)}.${e.name}` : (dotted(e) ?? '');
}

/** Returns how the function refers to the job's name: `job.name`, and the variables that are declared as it. */
function listSpellings({ parameters: [job], body }: FunctionFact): readonly string[] {
  if (job === undefined) return [];
  const found = [...listBoundNames(job.binding)];
  for (const step of allSteps(body)) {
    if (step.kind !== 'declare' || step.value === null) continue;
    const source = toText(step.value);
    if (found.includes(`${source}.name`)) found.push(...listBoundNames(step.binding));
    else if (found.includes(source) && step.binding.kind === 'name') found.push(step.binding.name);
  }
  const assigned = expressionsBelow(body).flatMap((e) => (e.kind === 'assign' ? toText(e.target) : []));
  return found.filter((each) => !assigned.includes(each));
}

function listBoundNames(job: BindingFact): readonly string[] {
  if (job.kind === 'name') return [`${job.name}.name`];
  if (job.kind !== 'object') return [];
  return job.properties.flatMap(({ key, binding }) => (key === 'name' && binding.kind === 'name' ? binding.name : []));
}

function splitArms(steps: readonly Step[], isJobName: IsJobName): readonly Arm[] {
  const arms: Arm[] = [];
  for (const [at, step] of steps.entries()) {
    if (step.kind === 'try') arms.push(...splitArms(step.block, isJobName));
    if (step.kind === 'block') arms.push(...splitArms(step.body, isJobName));
    const own = listArms(step, isJobName);
    arms.push(...own);
    // What follows is then only for the other jobs.
    if (own.length > 0 && own.every((arm) => endsWith(arm.steps, ['return', 'throw'])))
      return [...arms, ...splitRest(steps.slice(at + 1), isJobName)];
  }
  return arms;
}

function splitRest(steps: readonly Step[], isJobName: IsJobName): readonly Arm[] {
  const arms = splitArms(steps, isJobName);
  return arms.length > 0 || steps.length === 0 ? arms : [{ labels: [], steps }];
}

function listArms(step: Step, isJobName: IsJobName): readonly Arm[] {
  if (step.kind === 'if') {
    const labels = readTest(step.test, isJobName);
    return labels.length === 0 ? [] : [{ labels, steps: step.then }, ...splitRest(step.otherwise, isJobName)];
  }
  if (step.kind !== 'switch' || !isJobName(step.subject)) return [];
  return step.cases.flatMap((steps, at) => {
    if (steps.length === 0) return [];
    const first = step.cases.slice(0, at).findLastIndex((each) => each.length > 0) + 1;
    const isClosed = at === step.cases.length - 1 || endsWith(steps, ['return', 'throw', 'jump']);
    return { steps, labels: isClosed ? step.labels.slice(first, at + 1).filter((each) => each !== null) : [] };
  });
}

/** Returns the label of `job.name === label`. */
function readTest(test: Expression, isJobName: IsJobName): readonly Expression[] {
  if (test.kind !== 'other' || !/^===?$/.test(test.operator ?? '') || !test.parts.some(isJobName)) return [];
  return test.parts.filter((each) => !isJobName(each));
}

function endsWith(steps: readonly Step[], kinds: readonly Step['kind'][]): boolean {
  const last = steps.at(-1);
  if (last?.kind === 'block') return endsWith(last.body, kinds);
  if (last?.kind === 'if') return endsWith(last.then, kinds) && endsWith(last.otherwise, kinds);
  if (last?.kind === 'try') return endsWith(last.block, kinds) && endsWith(last.handler ?? last.block, kinds);
  return last !== undefined && kinds.includes(last.kind);
}
