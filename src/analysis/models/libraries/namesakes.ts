import { oncePerObject } from '../../../core/memo.js';
import type { Span } from '../../../core/place.js';
import type { FunctionFact } from '../../../ir/facts.js';
import { COMMON_METHOD } from '../../heuristics/unknown-calls.js';
import { listOwnFiles, type InterpreterState } from '../../interpreter/state.js';
import { isScopeDecorator } from '../../symbols/scope-decorator.js';

/** A name shared by more functions than this does not identify the callee. */
const MAX_NAMESAKES = 3;

const functionsByName = oncePerObject((state: InterpreterState) =>
  Map.groupBy(
    listOwnFiles(state).flatMap(({ file, functions }) =>
      functions
        // Decorated functions are skipped, unless the decorator is our own `@WithOutbox`.
        .filter(({ name, hasBody, decorators }) => name !== null && hasBody && decorators.every(isScopeDecorator))
        .map((fact) => ({ file, fact })),
    ),
    ({ fact }) => fact.name,
  ),
);

/** Returns the other project functions that a call on an unknown receiver may refer to, by name: `request.user.pay()`. */
export function namesakesOf(state: InterpreterState, { file, start }: Span, name: string): readonly FunctionFact[] {
  const all = COMMON_METHOD.test(name) ? [] : (functionsByName(state).get(name) ?? []);
  return all.length > MAX_NAMESAKES
    ? []
    : all
        .filter((each) => state.isTogether(file, each.file) && !(each.file === file && each.fact.start === start))
        .map(({ fact }) => fact);
}
