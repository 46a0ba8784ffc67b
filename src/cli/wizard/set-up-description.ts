import { diffLines } from 'diff';
import type { ServiceConfig } from '../../core/config.js';
import { count } from '../../report/figures.js';
import { baselineFile } from '../../workspace/baseline.js';
import { hooksNotice, registrationNotice } from '../../outbox-code/node/runtime-notes.js';
import { isRuntimeFile, findRuntimeAround } from '../../workspace/layout.js';
import { isLockFile } from '../../workspace/lock-files.js';
import { isInFolder } from '../../workspace/paths.js';
import { ANY_PACKAGE_NAME } from '../../workspace/runtime-package.js';
import type { Change } from '../../workspace/sink.js';
import type { Attachment } from '../embedding.js';
import { quoteMarkup, quoteProse, type Description, type Quote, type Section } from '../git/description.js';
import { setUpSubject } from '../git/summaries.js';

/** What the commands of one set-up have done together. */
export interface SetUp {
  readonly service: string | null;
  readonly services: readonly ServiceConfig[];
  readonly titles: readonly string[];
  readonly changes: readonly Change[];
  readonly attachments: readonly Attachment[];
  readonly toDo: readonly string[];
  /** What subscribers can notice. */
  readonly notices: readonly string[];
}

const JOIN = /\b(?:joinPool|registerDatabase)\(|useFactory: (?:joinPool|registerDatabase)\b/;
const RECORD = /(?:^|\/)(?:\.generated\.json$|\.outboxify\/)/;

/** `base` is the branch of outboxify that it builds on. */
export function describeSetUp(setUp: SetUp, branch: string, base: string | null): Description {
  const scope = 'No handler changes, and outboxify has not changed a database.';
  return {
    subject: setUpSubject(setUp.service),
    branch,
    sections: (quote) => [
      { title: 'Why', lines: describePurpose(setUp, quote) },
      { title: 'Before you merge', lines: base === null ? [] : [`Built on ${quote(base)}. Merge that branch first.`] },
      {
        title: 'What changes',
        lines: [
          ...setUp.titles.map((title) => quoteMarkup(`${title}.`, quote)),
          ...describeJoins(setUp, quote),
          ...describeDependency(setUp, quote),
          ...describeRuntime(setUp, quote),
          scope,
        ],
      },
      { title: 'What subscribers can notice', lines: setUp.notices },
      { title: 'To do', lines: setUp.toDo.map((each) => quoteProse(each, quote)) },
    ],
  };
}

function describePurpose({ service, changes }: SetUp, quote: Quote): readonly string[] {
  if (service !== null)
    return [
      'A crash between a write and its publish loses the event. Later commits prevent that by storing each event in an outbox table, in the transaction of its write. Until then, events are lost as before.',
    ];
  if (!changes.some(({ file }) => file === baselineFile)) return [];
  return [
    `The baseline lists the handlers that can lose an event today, so that ${quote('outboxify check')} fails only on a new one. It protects none of them.`,
  ];
}

/** Returns what the terminal shows in place of the commands' output. */
export function summariseSetUp(setUp: SetUp): string {
  return [
    ...fileSections(setUp),
    { title: 'What subscribers can notice', lines: setUp.notices },
    { title: 'To do', lines: setUp.toDo },
  ]
    .filter(({ lines }) => lines.length > 0)
    .flatMap(({ title, lines }) => [`${title}:`, ...lines.map((line) => `  ${line}`)])
    .join('\n');
}

function describeJoins({ services, changes }: SetUp, quote: Quote): readonly string[] {
  const edited = changes
    .filter(({ file }) => !RECORD.test(file) && !services.some((service) => isRuntimeFile(service, file)))
    .filter(({ before, after }) => before !== null && !JOIN.test(before) && JOIN.test(after ?? ''));
  const files = edited.map(({ file }) => quote(file));
  if (files.length === 0) return [];
  const named = files.length > 2 ? `${files.length} files` : files.join(' and ');
  const passes = `${named} now ${files.length === 1 ? 'passes' : 'pass'} the database client to`;
  if (edited.every(({ after }) => after?.includes('joinPool') !== true))
    return [`${passes} ${quote('registerDatabase')}, ${registrationNotice}`];
  return [
    `${passes} ${quote('joinPool')}, so that a rewritten handler's queries can share its transaction. That may hook private members of the ORM or driver: test again when you upgrade it. ${hooksNotice}`,
  ];
}

function describeDependency({ changes }: SetUp, quote: Quote): readonly string[] {
  const added = changes
    .filter(({ file, before }) => file.endsWith('package.json') && findTarballDependency(before) === undefined)
    .flatMap(({ after }) => findTarballDependency(after) ?? []);
  return [...new Set(added)].map((name) => `It adds the dependency ${quote(name)}, from a tarball in this repository.`);
}

function findTarballDependency(manifest: string | null): string | undefined {
  return new RegExp(`${ANY_PACKAGE_NAME.source}(?=": "file:)`).exec(manifest ?? '')?.[0];
}

/** Git lists the files, so the description names only those that nobody has to read. */
function describeRuntime({ changes, attachments }: SetUp, quote: Quote): readonly string[] {
  const folders = new Set(changes.flatMap(({ file }) => findRuntimeAround(file) ?? []));
  const generated = [
    ...[...folders].map((each) => `${each}/`),
    ...attachments.map(({ file }) => file),
    ...changes.map(({ file }) => file).filter((file) => RECORD.test(file)),
  ];
  return generated.length === 0 ? [] : [`Generated, not yours to maintain: ${generated.map(quote).join(', ')}.`];
}

function fileSections({ services, changes, attachments }: SetUp): readonly Section[] {
  const runtime = changes.filter(({ file }) => services.some((service) => isRuntimeFile(service, file)));
  const records = changes.filter((change) => !runtime.includes(change) && RECORD.test(change.file));
  const locks = changes.filter(({ file }) => isLockFile(file));
  const own = changes.filter((change) => ![runtime, records, locks].some((group) => group.includes(change)));
  const list = (label: string, files: readonly { readonly file: string }[]): readonly string[] =>
    files.length === 0 ? [] : [`${label}: ${files.map(({ file }) => file).join(', ')}`];
  const folders = new Set(changes.flatMap(({ file }) => findRuntimeAround(file) ?? []));
  const ofRuntime = [...folders].map((folder) => {
    const inside = runtime.filter(({ file }) => isInFolder(file, folder));
    return `${folder}/: ${count(inside.length, 'file')} of the runtime, with ${sizeOf(inside)}. outboxify update replaces them.`;
  });
  const edited = own.filter(({ before }) => before !== null);
  const created = own.filter(({ before }) => before === null);
  return [
    { title: `Yours to read (${sizeOf(own)})`, lines: [...list('Edited', edited), ...list('New', created)] },
    {
      title: 'Generated, not yours to maintain',
      lines: [
        ...ofRuntime,
        ...list("For the runtime's package", [...attachments, ...locks]),
        ...list('Only outboxify reads', records),
      ],
    },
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
