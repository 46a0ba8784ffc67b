import { diffLines } from 'diff';
import type { ServiceConfig } from '../../core/config.js';
import { count } from '../../report/figures.js';
import { isRuntimeFile, ownRuntime } from '../../workspace/layout.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { quoteProse, type Description, type Quote, type Section } from '../git/description.js';
import { setUpSubject } from '../git/summaries.js';
import { NOTICE } from '../../generate/set-up/recovery.js';

/** What the commands of one set-up have done together. */
export interface SetUp {
  readonly service: string | null;
  readonly services: readonly ServiceConfig[];
  readonly titles: readonly string[];
  readonly changes: readonly Change[];
  /** What the commands have remarked, and what they leave to do. */
  readonly notes: readonly string[];
}

const REASON_CODE = /^ *[a-z]+(?:-[a-z]+)+ {2}/gm;
const JOIN = /\bjoinPool\(|useFactory: joinPool\b/;
const RECORD = /(?:^|\/)(?:\.generated\.json$|\.outboxify\/)/;

/** `base` is the branch of outboxify that it builds on. */
export function describeSetUp(setUp: SetUp, branch: string, base: string | null): Description {
  const purpose =
    'Prepares for a transactional outbox, so that a crash between a write and its publish loses no event. No handler changes yet, and outboxify has not changed a database.';
  return {
    subject: setUpSubject(setUp.service),
    branch,
    sections: (quote) => [
      { title: 'Before you merge', lines: base === null ? [] : [`Built on ${quote(base)}. Merge that branch first.`] },
      { title: 'What changes', lines: [purpose, ...describeJoins(setUp, quote)], block: setUp.titles },
      ...fileSections(setUp, quote),
      { title: 'What subscribers can notice', lines: setUp.notes.some(hasNotice) ? [NOTICE] : [] },
      {
        title: 'Notes',
        lines: setUp.notes
          .filter((note) => !hasNotice(note))
          .map((note) => quoteProse(note.replace(REASON_CODE, ''), quote)),
      },
    ],
  };
}

function hasNotice(note: string): boolean {
  return note.includes(NOTICE);
}

/** Returns what the terminal shows in place of the commands' output. */
export function summariseSetUp(setUp: SetUp): string {
  return [...fileSections(setUp, (text) => text), { title: 'Notes', lines: setUp.notes }]
    .filter(({ lines }) => lines.length > 0)
    .flatMap(({ title, lines }) => [`${title}:`, ...lines.map((line) => `  ${line}`)])
    .join('\n');
}

function describeJoins({ services, changes }: SetUp, quote: Quote): readonly string[] {
  return changes
    .filter(({ file }) => !RECORD.test(file) && !services.some((service) => isRuntimeFile(service, file)))
    .filter(({ before, after }) => before !== null && !JOIN.test(before) && JOIN.test(after ?? ''))
    .map(
      ({ file }) =>
        `${quote(file)} now passes the database client to ${quote('joinPool')}, so that queries below a rewritten handler take part in its transaction. This hooks members of the ORM or driver, which may be private: test again when you upgrade it.`,
    );
}

function fileSections({ services, changes }: SetUp, quote: Quote): readonly Section[] {
  const runtime = changes.filter(({ file }) => services.some((service) => isRuntimeFile(service, file)));
  const records = changes.filter((change) => !runtime.includes(change) && RECORD.test(change.file));
  const own = changes
    .filter((change) => !runtime.includes(change) && !records.includes(change))
    .sort((a, b) => Number(a.before === null) - Number(b.before === null));
  const folders = new Set(services.flatMap((service) => [service.runtime ?? [], ownRuntime(service)].flat()));
  const ofRuntime = [...folders].flatMap((folder) => {
    const inside = runtime.filter(({ file }) => isInFolder(file, folder));
    return inside.length === 0
      ? []
      : `${quote(`${folder}/`)}: ${inside.some(({ file, before }) => before === null && file.endsWith('/README.md')) ? 'the run time' : 'additions to the run time'}, ${count(inside.length, 'file')} and ${sizeOf(inside)}. Its README says what it guarantees; ${quote('outboxify update')} replaces it whole.`;
  });
  const ofRecords =
    records.length === 0 ? [] : [`${records.map(({ file }) => quote(file)).join(', ')}: only outboxify reads these.`];
  return [
    {
      title: `Yours to read (${sizeOf(own)})`,
      lines: own.map(
        (change) => `${quote(change.file)} (${change.before === null ? 'new' : 'edited'}, ${sizeOf([change])})`,
      ),
    },
    { title: 'Generated, not yours to maintain', lines: [...ofRuntime, ...ofRecords] },
  ];
}

function sizeOf(changes: readonly Change[]): string {
  const added = changes
    .flatMap(({ before, after }) => diffLines(before ?? '', after ?? ''))
    .filter((part) => part.added);
  return count(
    added.reduce((sum, part) => sum + part.count, 0),
    'line',
  );
}
