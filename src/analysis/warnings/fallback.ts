import type { OutsideEffect } from '../../adapters/outside-effects.js';
import type { Warning } from '../../core/warning.js';
import type { CallFact } from '../../ir/facts.js';
import { listFailedAttempts, mayWrite } from './attempts.js';
import { findOrigins, listArguments, shareVariable, withoutFields, type Origins, type Variable } from './origins.js';
import { listOutsideEffects } from './outside-calls.js';
import { cite, encloses, type Located, type Site } from './site.js';

/** Recognises a queue that only takes over when a direct send has failed: `sendMail(mail).catch(() => queue.add(mail))`. */
export function findFallback(site: Site): Warning | null {
  for (const call of site.calls) {
    const send = findFailedSend(site, call);
    if (send === undefined) continue;
    const { quote, ...place } = cite(site, send);
    return {
      reason: 'fallback',
      text: `The message is a fallback: it is published only if an attempt to send its data with ${quote} fails.`,
      ...place,
    };
  }
  return null;
}

function findFailedSend(site: Site, call: Located<CallFact>): Located<CallFact> | undefined {
  const { state } = site;
  for (const { tried, onFailure } of listFailedAttempts(state, call)) {
    if (mayWrite(state, [...tried, ...onFailure])) continue;
    const calls = tried.flatMap((fact) => (fact.kind === 'call' ? [{ file: call.file, fact }] : []));
    const send = calls.find(({ fact }) => isDirectSend(site, fact));
    if (send === undefined || !calls.every((other) => isPartOfSend(site, other.fact, send))) continue;
    // A message with only a part of that data, such as an id, may be the one that undoes the write.
    const [sent, published] = [findData(site, send), findData(site, call)];
    const isCarried = (variable: Variable): boolean => shareVariable({ ...sent, variables: [variable] }, published);
    if (sent.variables.length > 0 && sent.variables.every(isCarried)) return send;
  }
  return undefined;
}

function findData({ state }: Site, call: Located<CallFact>): Origins {
  return withoutFields(findOrigins(state.program, listArguments(call)));
}

/** False for a step of its own, such as a payment. If that fails, the message may be the one that undoes the write. */
function isPartOfSend(site: Site, call: CallFact, send: Located<CallFact>): boolean {
  if (encloses(call, send.fact)) return true;
  if (listChanges(site, call).length > 0) return false;
  return !call.waited || findData(site, send).expressions.some(({ fact }) => fact === call);
}

const READS: ReadonlySet<OutsideEffect> = new Set(['read', 'cache-read', 'http-get']);

function listChanges({ state }: Site, call: CallFact): readonly OutsideEffect[] {
  return listOutsideEffects(state, call).filter((effect) => !READS.has(effect));
}

/** Whether a call only sends a notice, such as a mail. The retry of any other, such as a payment, completes the write. */
function isDirectSend(site: Site, call: CallFact): boolean {
  const changes = listChanges(site, call);
  return changes.length > 0 && changes.every((effect) => effect === 'notice');
}
