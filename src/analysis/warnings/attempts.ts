import type { CallFact, Expression, FunctionFact, Step } from '../../ir/facts.js';
import { allSteps, expressionsBelow, stepsBelow, visitExpression } from '../../ir/visit.js';
import type { InterpreterState } from '../interpreter/state.js';
import { listExpressionsIn, listFunctionsAround, toSpan, type Located } from './site.js';

/** Code that may fail, and the code that runs only if it does. Both include their closures. */
export interface Attempt {
  readonly tried: readonly Expression[];
  readonly onFailure: readonly Expression[];
}

/** Returns the attempts after whose failure alone a call runs. */
export function listFailedAttempts(state: InterpreterState, call: Located<CallFact>): readonly Attempt[] {
  const { program } = state;
  const withClosures = (expressions: readonly Expression[]): readonly Expression[] =>
    expressions.flatMap((fact) =>
      fact.kind === 'function' ? listExpressionsIn(program, toSpan({ file: call.file, fact })) : [fact],
    );
  return listFunctionsAround(program, toSpan(call))
    .flatMap((fn) => [...listTryBlocks(fn), ...listRejectionHandlers(fn)])
    .map(({ tried, onFailure }) => ({ tried: withClosures(tried), onFailure: withClosures(onFailure) }))
    .filter(({ onFailure }) => onFailure.includes(call.fact));
}

export function mayWrite({ calls }: InterpreterState, expressions: readonly Expression[]): boolean {
  return expressions.some((e) => e.kind === 'call' && calls.get(e)?.effects.write === true);
}

/** If a `try` block ends with a `return`, the statements after its `catch` also run only on a failure. */
function listTryBlocks({ body }: FunctionFact): readonly Attempt[] {
  const lists = [body, ...allSteps(body).flatMap(listBranches)];
  return lists.flatMap((steps) =>
    steps.flatMap((step, index) => {
      if (step.kind !== 'try' || step.handler === null) return [];
      const rest = step.block.at(-1)?.kind === 'return' ? steps.slice(index + 1) : [];
      return [{ tried: expressionsBelow(step.block), onFailure: expressionsBelow([...step.handler, ...rest]) }];
    }),
  );
}

function listBranches(step: Step): readonly (readonly Step[])[] {
  if (step.kind === 'if') return [step.then, step.otherwise];
  if (step.kind === 'try') return [step.block, step.handler ?? [], step.finalizer ?? []];
  return step.kind === 'switch' ? step.cases : [stepsBelow(step)];
}

function listRejectionHandlers({ body }: FunctionFact): readonly Attempt[] {
  return expressionsBelow(body).flatMap((e) => {
    if (e.kind !== 'call' || e.callee.kind !== 'member') return [];
    const handler = e.callee.name === 'catch' ? e.args[0] : e.callee.name === 'then' ? e.args[1] : undefined;
    if (handler?.kind !== 'function') return [];
    const tried: Expression[] = [];
    visitExpression(e.callee.object, (part) => tried.push(part));
    return [{ tried, onFailure: [handler] }];
  });
}
