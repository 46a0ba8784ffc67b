import type { FunctionFact } from '../../../ir/facts.js';
import type { Node } from '../../domain/effects.js';
import { decoratorsIn } from '../../interpreter/composed-decorators.js';
import type { Model } from '../../interpreter/model.js';
import { transactionAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { moveIntoBatches } from './batches.js';
import { asNewRow } from './entities.js';
import { withPropagation } from './propagation.js';
import { continueQuery } from './queries.js';
import { noteAwaitedQuery } from './reads.js';
import { withFinalFlush } from './unit-of-work.js';

/** Models query builders, new outbox rows, batches, and transaction decorators such as `@Transactional()`. */
export const ormModel: Model = {
  call: (state, frame, target, call) =>
    target.kind === 'query' ? continueQuery(state, frame, target.query, call) : null,
  construction(state, _, { kind, callee }) {
    if (kind !== 'library' || callee.kind !== 'external') return null;
    return state.catalog.type(`${callee.module}:${callee.type}`)?.isEntity === true ? asNewRow(state, callee) : null;
  },
  instance: asNewRow,
  await: noteAwaitedQuery,
  finish(state, frame, fact) {
    if (frame.batches.length > 0) moveIntoBatches(frame, fact.body);
    const wrapped = withDecorators(state, frame, fact);
    if (wrapped !== frame.nodes) frame.nodes = [...wrapped];
  },
};

/** Wraps a function's effects in the transaction that a decorator of it, or of its class, opens. */
function withDecorators(state: InterpreterState, frame: Frame, fact: FunctionFact): readonly Node[] {
  const ofClass =
    fact.classId === null || fact.name === 'constructor'
      ? []
      : state.program.classFact({ file: frame.file, id: fact.classId }).decorators;
  for (const decorator of [...fact.decorators, ...ofClass]) {
    const applied = decoratorsIn(state, frame.file, decorator).find(
      ({ name }) => state.catalog.decorator(name) !== undefined,
    );
    const matcher = applied === undefined ? undefined : state.catalog.decorator(applied.name);
    if (applied === undefined || matcher === undefined) continue;
    const transaction = transactionAt(
      state,
      { style: 'ambient', span: spanOf(frame.file, decorator), function: frame.ref.name },
      null,
    );
    const body = withFinalFlush(frame.nodes, frame.reads, matcher, {
      span: spanOf(frame.file, decorator),
      line: decorator.line,
    });
    return withPropagation(
      { kind: 'scope', transaction, ambient: matcher.joins, body, line: decorator.line },
      applied.args,
    );
  }
  return frame.nodes;
}
