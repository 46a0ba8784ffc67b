import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { isWithin } from '../../core/place.js';
import type { FunctionValue } from '../domain/values.js';
import { returnedClosures } from '../interpreter/returned-closures.js';
import { functionRef, type InterpreterState } from '../interpreter/state.js';
import { middlewareState } from '../models/middleware/middlewares.js';
import { isErrorMiddleware } from '../models/middleware/behind-routes.js';
import { findOrder } from '../models/middleware/routers.js';
import type { EntryWalk } from './findings.js';

/** Finds a middleware that writes and stands before a handler, where no walk leads from the one to the other's publish. */
export function earlierWriters(
  state: InterpreterState,
  entries: readonly EntryWalk[],
): (handler: FunctionRef) => FunctionRef | null {
  const ownRef = oncePerObject((value: FunctionValue) => unwrapped(state, value));
  const writing = [...state.calls.values()].filter(({ effects }) => effects.write);
  const writes = oncePerObject((ref: FunctionRef) => writing.some(({ span }) => isWithin(span, ref.span)));
  const isFollowed = (first: FunctionRef, handler: FunctionRef): boolean =>
    entries.some(
      ({ ref, walk }) =>
        ref === first && walk.publishes.some(({ stack }) => stack.some(({ callee }) => callee === handler)),
    );
  const { routes, used } = middlewareState(state);
  return oncePerObject((handler: FunctionRef) => {
    const isHandler = (value: FunctionValue): boolean => ownRef(value) === handler;
    const inLists = [...state.handlerLists.values()].flatMap((list) =>
      list.slice(0, Math.max(0, list.findLastIndex(isHandler))),
    );
    const above = [...routes.values()]
      .filter(({ value }) => isHandler(value))
      .flatMap((route) =>
        [...used.values()].filter(
          (layer) =>
            layer.routing.behind !== 'all' &&
            !isErrorMiddleware(state, layer) &&
            findOrder(state, layer, route) === 'before',
        ),
      );
    return (
      [...inLists, ...above.map(({ value }) => value)]
        .map(ownRef)
        .find((first) => first !== handler && writes(first) && !isFollowed(first, handler)) ?? null
    );
  });
}

/** The function that a wrapper was made of, as in `caught(place)`, or else the function itself. */
function unwrapped(state: InterpreterState, { file, id, scope }: FunctionValue): FunctionRef {
  const { program } = state;
  const fact = program.functionFact(file, id);
  const given = (fact.parent === null ? [] : program.functionFact(file, fact.parent).parameters)
    .map(({ binding }) => (binding.kind === 'name' ? scope?.names.get(binding.name) : undefined))
    .find((value) => value?.kind === 'function');
  const isWrapper =
    given !== undefined && fact.parent !== null && returnedClosures(program.functionFact(file, fact.parent)).has(id);
  return isWrapper
    ? functionRef(state, given.file, program.functionFact(given.file, given.id))
    : functionRef(state, file, fact);
}
