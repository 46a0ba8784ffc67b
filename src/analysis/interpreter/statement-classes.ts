// A project's own builder of queries has a class for each kind of statement, which appends the text piece by piece: `sql.append('DELETE FROM ')`.
// The text is not followed. While a method of such a class runs, a query whose text is not known is its statement.
import { oncePerPair } from '../../core/memo.js';
import type { ClassFact, FileFacts } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import type { Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';

/** The slot of the async context, which is part of each summary's key. */
const SLOT = 'statement';

const HEAD = /^\s*(?:insert\s+into|update|delete\s+from|select)\s+$/i;

/** Returns the first words of the one kind of change that a class builds, or null. */
const findHead = oncePerPair(({ functions }: FileFacts, { methods }: ClassFact): string | null => {
  const heads = methods
    .flatMap(({ id }) => expressionsBelow(functions[id]?.body ?? []))
    .flatMap((e) => (e.kind === 'string' && HEAD.test(e.value) ? e.value.trim().toUpperCase() : []));
  const [head = 'SELECT', ...others] = new Set(heads);
  return head === 'SELECT' || others.length > 0 ? null : head;
});

/** Runs a method of `self`. */
export function withStatementOf<T>(state: InterpreterState, self: Value, run: () => T): T {
  if (self.kind !== 'instance' || !state.isJavaScript) return run();
  const head = findHead(state.program.facts(self.ref.file), state.program.classFact(self.ref));
  if (head === null) return run();
  const { asyncContext } = state;
  const { values } = asyncContext;
  const text = `${head} ${self.table?.name ?? '${}'} ${head === 'UPDATE' ? 'SET ' : ''}\${}`;
  asyncContext.values = new Map(values).set(SLOT, { kind: 'string', value: text });
  const result = run();
  asyncContext.values = values;
  return result;
}

/** Returns the statement that is being built, if any. */
export function listBuiltStatements({ asyncContext }: InterpreterState): readonly string[] {
  const statement = asyncContext.values.get(SLOT);
  return statement?.kind === 'string' ? [statement.value] : [];
}
