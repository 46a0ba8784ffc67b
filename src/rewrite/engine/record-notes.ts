/** Renders a rewrite's record as notes, for the terminal and JSON. */
import { formatCode } from '../../core/cited-code.js';
import { note, type Note } from '../../core/note.js';
import type { Protection } from '../../core/outcome.js';
import { describeOtherProtections, describeSenders } from '../../core/record-words.js';
import { protectsNothingMore, type MessageRecord, type RewriteRecord } from '../../core/rewrite-record.js';
import { listAlternatives } from './questions/protection.js';

export function describeRecord(record: RewriteRecord): readonly Note[] {
  const { protection, messages } = record;
  const helper = messages[0]?.storedBy;
  if (helper !== undefined && protectsNothingMore(record)) {
    const text = `${formatCode(helper)} already stores the event with a write of its own, so this scope protects nothing more.`;
    return [note('protection', text)];
  }
  const weakest = messages.filter((each) => each.protection === protection);
  return [
    [`Protection: ${protection}.`, ...explain(protection, weakest)].join(' '),
    ...describeOtherProtections(record, quote),
    ...describeSenders(record, quote),
  ].map((text) => note('protection', text));
}

function quote(name: string): string {
  return `'${name}'`;
}

function explain(protection: Protection, messages: readonly MessageRecord[]): readonly string[] {
  const writes = listAlternatives(messages.flatMap((each) => each.writes.map(formatCode)));
  const calls = messages.flatMap(({ cause }) => cause.calls.map(formatCode));
  const facts = [...new Set(messages.flatMap(({ cause }) => cause.facts.map(({ text }) => text)))];
  switch (protection) {
    case 'all-writes':
      return ['A crash leaves all writes up to the publish with their event, or none.'];
    case 'last-write':
      return [
        `The event commits together with the last write that runs before it${writes === '' ? '' : `: ${writes}`}.`,
        ...facts,
        'If a run has earlier writes, a crash can leave those without the event, as today.',
      ];
    case 'conditional':
      return [
        'The event commits together with the last write before it, unless that write commits early.',
        ...(calls.length > 0 ? [`That can happen at ${listAlternatives(calls)}.`] : []),
        ...facts,
        'A run with such a commit has a gap, in which a crash still loses the event, as today.',
      ];
    case 'gap':
      return calls[0] === undefined
        ? [
            'For at least one event, a crash between the write and its publish loses the event, as today.',
            ...facts.slice(0, 1),
          ]
        : [`A crash between the write and its publish, where ${calls[0]} runs, loses the event, as today.`];
  }
}
