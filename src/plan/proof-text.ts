import { invocation, shellWord } from '../core/invocation.js';
import type { ProofState } from './proofs.js';

type Quote = (text: string) => string;

export function proveCommand(subject: string): string {
  return `${invocation} prove ${shellWord(subject)} -- <your test command>`;
}

export function proofSentence(proof: ProofState, quote: Quote): string {
  const { verdict, observed, command, recordedAt, summary } = proof;
  const loses = proof.kill === undefined ? 'LOSES EVENTS' : 'FAILS IN A CRASH';
  const word = { proved: 'proved', differs: 'DIFFERS', loses, 'not-proved': 'not proved' }[verdict];
  const day = /^[\d-]{10}/.exec(recordedAt)?.[0] ?? 'an unknown day';
  const [what, link] = proof.kill === undefined ? [callsText(observed.calls), 'by'] : ['a crash test', 'with'];
  const run = `${what}${command === null ? '' : ` ${link} ${quote(command)}`} on ${day}`;
  if (proof.isOutdated) return `outdated, because the code has changed since the last run (${word}, ${run})`;
  return `${word} (${run}): ${quote(summary.replace(/^(?:differs|loses|not proved): /i, ''))}`;
}

/** Returns what the handler's transaction did during the run, or nothing if none was seen. */
export function observedLines(proof: ProofState | undefined, quote: Quote = (text) => `'${text}'`): readonly string[] {
  if (proof === undefined || proof.observed.maxTransactionMs === null) return [];
  const { calls, maxTransactionMs, outsideCalls, earlyCommits } = proof.observed;
  const facts = [`was open for at most ${Math.max(1, Math.ceil(maxTransactionMs))} ms`];
  if (earlyCommits > 0) facts.push(`was committed early in ${earlyCommits} of them`);
  if (outsideCalls?.length === 0) facts.push('made no HTTP call', 'started no child process');
  else if (outsideCalls !== null) facts.push(`called ${outsideCalls.map(quote).join(', ')}`);
  const when = proof.isOutdated ? ' on another version of this code' : '';
  const list = new Intl.ListFormat('en-GB').format(facts);
  return [
    `Observed by ${quote('prove')}${when}: in ${callsText(calls)} the transaction ${list}. Production may differ.`,
  ];
}

function callsText(calls: number): string {
  return calls === 1 ? '1 call' : `${calls} calls`;
}
