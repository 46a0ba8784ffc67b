// Recognises a job that enqueues its own next run, with a position or a count that it has advanced.
import { applies } from '../../core/heuristic.js';
import type { Warning } from '../../core/warning.js';
import type { BindingFact, Expression, FunctionFact } from '../../ir/facts.js';
import { allSteps, boundNames } from '../../ir/visit.js';
import { ATTEMPT_FIELD, CURSOR_FIELD, OFFSET_FIELD } from '../heuristics/warnings.js';
import { listFailedAttempts } from './attempts.js';
import { findOrigins, listArguments, type Origins } from './origins.js';
import {
  cite,
  findWriteCalls,
  listExpressionsIn,
  listFunctionsAround,
  listSubscribersAround,
  toSpan,
  type Located,
  type Site,
} from './site.js';

const JOB = /(?:^|\.)job$|Job(?:Data|Payload)?$/;

/** `queue.add('sync', { offset: job.data.offset + 100 })`, or with a new `cursor` in place of the job's own. */
export function findNextPage(site: Site): Warning | null {
  if (!mayEnqueueItself(site)) return null;
  const { disabledHeuristics } = site.state;
  const isOffset = (name: string): boolean => applies(OFFSET_FIELD, name, disabledHeuristics);
  const offset = findIncrement(site, isOffset) ?? findComputedOffset(site, isOffset);
  const position = offset ?? findNewCursor(site);
  if (position === undefined || isWritten(site, position)) return null;
  const { quote, ...place } = cite(site, position);
  return {
    reason: 'next-page',
    text: `The message asks for the next page: it advances the position that the handler was given to ${quote}.`,
    ...place,
    heuristic: offset === undefined ? CURSOR_FIELD.id : OFFSET_FIELD.id,
  };
}

/** `catch { queue.add('sync', { attempts: job.data.attempts + 1 }) }` */
export function findRetry(site: Site): Warning | null {
  const { state, calls } = site;
  const attempts = mayEnqueueItself(site) ? listFailedAttempts(state, calls[0]) : [];
  if (attempts.length === 0) return null;
  // A write that records the failure has to agree with the retry.
  const isOnFailure = ({ fact }: Located): boolean => attempts.some(({ onFailure }) => onFailure.includes(fact));
  if (findWriteCalls(site)?.some(isOnFailure) !== false) return null;
  const count = findIncrement(site, (name) => applies(ATTEMPT_FIELD, name, state.disabledHeuristics));
  if (count === undefined) return null;
  const { quote, ...place } = cite(site, count);
  return {
    reason: 'retry',
    text: `The message asks for another attempt: it is published only after a failure, with the count ${quote}.`,
    ...place,
    heuristic: ATTEMPT_FIELD.id,
  };
}

/** True for a consumer of the queue that it publishes to, or else for a function that is given a job. */
function mayEnqueueItself(site: Site): boolean {
  const { handler, publish } = site.finding;
  if (handler.entry === 'http') return false;
  const sources = listSubscribersAround(site).map(({ destination }) => destination);
  if (sources.length === 0) return listFunctionsAround(site.state.program, handler.span).some(takesJob);
  return publish.destination === null || sources.some((source) => source === null || source === publish.destination);
}

function takesJob({ parameters }: FunctionFact): boolean {
  return parameters.some(({ binding, type }) =>
    [...boundNames(binding), type?.name ?? ''].some((name) => JOB.test(name)),
  );
}

/** Returns the origins of some values, without what went into the calls that made them. */
function findOwnOrigins({ state }: Site, values: readonly Located[]): Origins {
  return findOrigins(state.program, values, ({ fact }) => fact.waited);
}

function isFromInput(site: Site, value: Located): boolean {
  return findOwnOrigins(site, [value]).variables.some(({ parameter }) => parameter !== undefined);
}

function isNamed(e: Expression, test: (name: string) => boolean): boolean {
  // `(data.page ?? 0) + 1`
  if (e.kind === 'choice' && e.yieldsFirst) return isNamed(e.first, test);
  return (e.kind === 'name' || e.kind === 'member') && test(e.name);
}

/** Returns a sum in the message whose first term is a value of the handler's input with such a name. */
function findIncrement(site: Site, test: (name: string) => boolean): Located | undefined {
  return findOwnOrigins(site, listArguments(site.calls[0])).expressions.find(({ file, fact }) => {
    const [term] = fact.kind === 'other' && fact.operator === '+' ? fact.parts : [];
    return term !== undefined && isNamed(term, test) && isFromInput(site, { file, fact: term });
  });
}

/** Returns the position in a copy of the handler's input, if a helper adds to the old one: `{ ...data, page: after(data.page) }`. */
function findComputedOffset(site: Site, test: (name: string) => boolean): Located | undefined {
  for (const { file, fact } of findOwnOrigins(site, listArguments(site.calls[0])).expressions) {
    const properties = fact.kind === 'object' ? fact.properties : [];
    const value = properties.find(({ name }) => name !== null && test(name))?.value;
    const isCopy = properties.some((each) => each.name === null && isFromInput(site, { file, fact: each.value }));
    if (value === undefined || !isCopy) continue;
    const { expressions } = findOwnOrigins(site, [{ file, fact: value }]);
    const hasOldPosition = expressions.some((e) => isNamed(e.fact, test) && isFromInput(site, e));
    if (hasOldPosition && expressions.some((e) => callsIncrement(site, e.fact, test))) return { file, fact: value };
  }
  return undefined;
}

/** Whether an expression calls a function of the project that adds to a value with such a name. */
function callsIncrement({ state }: Site, e: Expression, test: (name: string) => boolean): boolean {
  const callee = e.kind === 'call' && !e.waited ? state.calls.get(e)?.callee : undefined;
  return (callee?.kind === 'project' ? callee.functions : [])
    .flatMap(({ span }) => listExpressionsIn(state.program, span))
    .some((each) => each.kind === 'other' && each.operator === '+' && each.parts.some((term) => isNamed(term, test)));
}

/** Returns the value of a cursor in the message, if the handler reads one of that name from its input and this is another. */
function findNewCursor(site: Site): Located | undefined {
  const { expressions } = findOwnOrigins(site, listArguments(site.calls[0]));
  for (const { file, fact } of expressions)
    for (const { name, value } of fact.kind === 'object' ? fact.properties : []) {
      if (name === null || !applies(CURSOR_FIELD, name, site.state.disabledHeuristics)) continue;
      const cursor = { file, fact: value };
      const isFetched = findOwnOrigins(site, [cursor]).expressions.some((e) => e.fact.kind === 'await');
      if (isFetched && readsFromInput(site, name)) return cursor;
    }
  return undefined;
}

function readsFromInput(site: Site, field: string): boolean {
  const { program } = site.state;
  const { span } = site.finding.handler;
  const { file } = span;
  const isMember = (fact: Expression): boolean =>
    fact.kind === 'member' && fact.name === field && isFromInput(site, { file, fact });
  const takes = (binding: BindingFact): boolean =>
    binding.kind === 'object' && binding.properties.some(({ key, binding: inner }) => key === field || takes(inner));
  const isDestructured = listFunctionsAround(program, toSpan(site.calls[0])).some(
    ({ parameters, body }) =>
      parameters.some(({ binding }) => takes(binding)) ||
      allSteps(body).some(
        (step) =>
          step.kind === 'declare' &&
          step.value !== null &&
          takes(step.binding) &&
          isFromInput(site, { file, fact: step.value }),
      ),
  );
  return isDestructured || listExpressionsIn(program, span).some(isMember);
}

/** Whether a write may save the new position, in which case the row and the message have to agree. */
function isWritten(site: Site, position: Located): boolean {
  const writes = findWriteCalls(site);
  if (writes === null) return true;
  const textOf = (e: Located): string => site.textOf(toSpan(e));
  const text = textOf(position);
  return findOwnOrigins(site, writes.flatMap(listArguments)).expressions.some((e) => textOf(e) === text);
}
