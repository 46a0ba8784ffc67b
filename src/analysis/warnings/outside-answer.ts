import type { OutsideEffect } from '../../adapters/outside-effects.js';
import type { Warning } from '../../core/warning.js';
import type { CallFact } from '../../ir/facts.js';
import { mayWrite } from './attempts.js';
import { findOrigins, findOriginsAlong, listArguments, shareVariable, type Origins } from './origins.js';
import { listOutsideEffects } from './outside-calls.js';
import { cite, encloses, findWriteCalls, type Located, type Site } from './site.js';

/** Calls that change something outside, so that a message may be about them. A payment usually has its row. */
const CHANGES: ReadonlySet<OutsideEffect> = new Set(['http', 'notice', 'storage']);

/** Recognises a message that reports what an outside call has done, before a write of other data. */
export function findOutsideAnswer(site: Site): Warning | null {
  const { state, calls, finding } = site;
  const writes = finding.writes.every(({ order }) => order === 'after') ? findWriteCalls(site) : null;
  // A `flush()` or `save()` writes data that its arguments do not show.
  if (writes === null || writes.some(({ fact }) => fact.args.length === 0)) return null;
  const isChange = ({ fact }: Located<CallFact>): boolean =>
    fact.waited && !mayWrite(state, [fact]) && listOutsideEffects(state, fact).some((effect) => CHANGES.has(effect));
  // A handler that makes the call itself may save the outcome under the id that it has sent, so the arguments count.
  const isInHandler = ({ file, fact }: Located): boolean =>
    file === finding.handler.file && encloses(finding.handler.span, fact);
  const message = findOriginsAlong(state.program, calls, {
    args: listArguments(calls.at(-1) ?? calls[0]),
    isBoundary: (call) => !isInHandler(call) && isChange(call),
  });
  const change = message.expressions.find(({ file, fact }) => fact.kind === 'call' && isChange({ file, fact }));
  if (change === undefined || isRelated(findOrigins(state.program, writes), message, site)) return null;
  const { quote, ...place } = cite(site, change);
  return {
    reason: 'outside-call',
    text: `The message is made from the answer of the outside call ${quote}, and the later write reads none of its variables.`,
    ...place,
  };
}

/** Whether the writes use data of the message, the result of the call that publishes it, or a variable that this call gets whole. */
function isRelated(written: Origins, message: Origins, { state, calls: [first, inner] }: Site): boolean {
  const whole = inner === undefined ? [] : listArguments(first).filter(({ fact }) => fact.kind === 'name');
  const given = whole.flatMap((name) => findOrigins(state.program, [name]).variables.slice(0, 1));
  return (
    shareVariable(written, { ...message, variables: [...message.variables, ...given] }) ||
    written.expressions.some(({ fact }) => fact === first.fact)
  );
}
