import { isWithheld, type TraceRecord, type TracedMessage } from './record.js';

/** Something that a handler did more often in one pass than in the other. */
export interface Difference {
  /** The start of a sentence, such as `'SET ROLE ?' ran`. */
  readonly what: string;
  readonly counts: readonly [number, number];
  readonly site: string;
}

interface Counted {
  readonly isLate?: boolean;
  readonly isWithheld?: boolean;
  readonly site?: string;
}

interface Tally {
  all: number;
  /** Messages that a rollback took back. They match a send of the other pass, but were not published. */
  withheld: number;
  /** Without those, and without work that outlasts its scope, which the end of the process can cut off. */
  inTime: number;
  site: string;
  readonly rank: number;
}

/** Compares totals over all calls of one handler, so the order of calls and of parallel work does not count. The likeliest cause comes first. */
export function compareCalls(first: readonly TraceRecord[], second: readonly TraceRecord[]): readonly Difference[] {
  const [ones, others] = [tally(first), tally(second)];
  return [...new Map([...ones, ...others])]
    .sort(([, a], [, b]) => a.rank - b.rank)
    .flatMap(([what]): Difference[] => {
      const { all: one = 0, withheld = 0, inTime: oneInTime = 0, site = '' } = ones.get(what) ?? {};
      const {
        all: other = 0,
        withheld: otherWithheld = 0,
        inTime: otherInTime = 0,
        site: otherSite = '',
      } = others.get(what) ?? {};
      const counts = [one - withheld, other - otherWithheld] as const;
      return oneInTime > other || otherInTime > one ? [{ what, counts, site: site || otherSite }] : [];
    });
}

function tally(records: readonly TraceRecord[]): ReadonlyMap<string, Tally> {
  const tallies = new Map<string, Tally>();
  const add = (rank: number, what: string, step: Counted = {}): void => {
    const found = tallies.getOrInsertComputed(what, () => ({ all: 0, withheld: 0, inTime: 0, site: '', rank }));
    found.all += 1;
    found.withheld += step.isWithheld === true ? 1 : 0;
    found.inTime += step.isLate === true || step.isWithheld === true ? 0 : 1;
    found.site ||= step.site ?? '';
  };
  for (const { outcome, error, statements, messages, outsideCalls } of records) {
    if (outcome === 'threw') add(0, `it threw ${error ?? 'an error'}`);
    add(2, 'it was called');
    for (const statement of statements) {
      if (statement.hasFailed === true) add(1, `'${statement.text}' failed`, statement);
      add(3, `'${statement.text}' ran`, statement);
    }
    for (const message of messages)
      add(4, `${nameOf(message)} was published`, { ...message, isWithheld: isWithheld(message) });
    for (const call of outsideCalls ?? []) add(5, `'${call.text}' left the process`, call);
  }
  return tallies;
}

function nameOf({ type, destination, name = '', shape }: TracedMessage): string {
  const address = [...new Set([type, destination, name])].filter((part) => part !== '').join(' / ');
  return `'${address}' ${shape}`.trimEnd();
}

/** Drops the statements on the outbox and the inbox, which differ by design. */
export function withoutOwnStatements(record: TraceRecord, tables: readonly string[]): TraceRecord {
  const isOwn = (text: string): boolean => {
    const [, table, collection] =
      /^(?:insert(?: ignore)? into|update|delete from) ([^\s(]+)|^(\S+)\.\w+$/i.exec(text) ?? [];
    return tables.includes(collection ?? table?.replace(/^.*\.|["`]/g, '') ?? '');
  };
  return { ...record, statements: record.statements.filter(({ text }) => !isOwn(text)) };
}
