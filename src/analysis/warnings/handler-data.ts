// Follows the data of a write or a publish up to its handler, and tells whether the two have any in common there.
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { CallFact, Range } from '../../ir/facts.js';
import type { Pair } from '../domain/occurrences.js';
import { spanKey } from '../symbols/keys.js';
import type { Program } from '../symbols/program.js';
import { findOriginsAlong, shareVariable, type Origins } from './origins.js';
import { encloses, findCall, type Located } from './site.js';

/** A pair, and the function in which the ways to its write and its publish part. */
export interface Meeting {
  readonly pair: Pair;
  readonly depth: number;
  readonly handler: Span;
}

/** What joins a write and a message. */
export interface Links {
  /** Both read one of the handler's variables. What the write gets through the answer of the call that publishes does not count. */
  readonly sharesVariable: boolean;
  /** The handler gives any data to the write, or to the publish. */
  readonly isWriteGivenData: boolean;
  readonly isPublishGivenData: boolean;
  /** The message is made from the answer of the call that writes. */
  readonly sendsAnswer: boolean;
}

export interface HandlerData {
  callAt(node: { readonly span: Span }): Located<CallFact> | null;
  /** Null if a call on either way is not in the code, as that of a hook. */
  linksOf(meeting: Meeting): Links | null;
}

type Side = Pair['write'] | Pair['publish'];

const placeKey = oncePerObject(({ span }: { readonly span: Span }) => spanKey(span));

export function handlerDataIn(program: Program): HandlerData {
  const calls = new Map<string, Located<CallFact> | null>();
  const callAt: HandlerData['callAt'] = (node) =>
    calls.getOrInsertComputed(placeKey(node), () => findCall(program, node.span));
  const traced = new Map<string, Origins | null>();
  const trace = ({ stack, effect }: Side, { depth, handler }: Meeting, boundary?: CallFact): Origins | null =>
    traced.getOrInsertComputed(`${[...stack.slice(depth), effect].map(placeKey).join()}<${boundary?.start}`, () => {
      const last = callAt(effect);
      const way = stack.slice(depth).flatMap((node) => {
        const call = callAt(node);
        return call === null ? [] : { ...call, callee: node.callee.span };
      });
      if (last === null || way.length < stack.length - depth) return null;
      const { variables, expressions } = findOriginsAlong(program, [...way, last], {
        args: [last],
        isBoundary: ({ fact }) => fact === boundary,
      });
      const isOwn = (file: string, range: Range): boolean => file === handler.file && encloses(handler, range);
      return {
        variables: variables.filter(({ of }) => of !== undefined && isOwn(of.file, of)),
        expressions: expressions.filter(({ file, fact }) => fact.kind === 'call' && isOwn(file, fact)),
      };
    });
  const linksOf: HandlerData['linksOf'] = (meeting) => {
    const { write, publish, order } = meeting.pair;
    const [writing, publishing] = [write, publish].map(({ stack, effect }) => callAt(stack[meeting.depth] ?? effect));
    const written = trace(write, meeting, order === 'after' ? publishing?.fact : undefined);
    const sent = trace(publish, meeting);
    if (written === null || sent === null) return null;
    return {
      sharesVariable: shareVariable(written, sent),
      isWriteGivenData: written.variables.length > 0,
      isPublishGivenData: sent.variables.length > 0,
      sendsAnswer: sent.expressions.some(({ fact }) => fact === writing?.fact),
    };
  };
  return { callAt, linksOf };
}
