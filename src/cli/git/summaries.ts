import type { CutOverResult } from '../../ops/cut-over.js';
import { version } from '../../workspace/package.js';
import { quoteMarkup, quoteProse, type Description, type Quote } from './description.js';

// The descriptions of the commands that do not rewrite a handler or subscriber.

function summary(subject: string, branch: string, lines: (quote: Quote) => readonly string[]): Description {
  return { subject, branch, sections: (quote) => [{ title: 'What changes', lines: lines(quote) }] };
}

function describeConfig(file: string, quote: Quote): string {
  return `${quote(file)} lists the detected services. The application does not read it.`;
}

export function initSummary(file: string, changed: readonly string[]): Description {
  const description = summary('outbox: add the outboxify configuration', 'init', (quote) => [
    describeConfig(file, quote),
    ...changed
      .filter((each) => /(?:\.prettierignore|biome\.jsonc?)$/.test(each))
      .map((each) => `${quote(each)} now exempts outboxify's own files.`),
  ]);
  return {
    ...description,
    toDo: [`Check ${file}: its values were detected, and may be guesses.`],
  };
}

export function planSummary(file: string): Description {
  return summary('outbox: write the migration plan', 'plan', (quote) => [
    `${quote(file)} lists the steps of the migration and which are done. No code changes.`,
  ]);
}

export function baselineSummary(accepted: string): Description {
  return summary('outbox: record the baseline', 'baseline', (quote) => [
    `${accepted}. From now on, ${quote('outboxify check')} fails on a new dual write.`,
  ]);
}

export function ciSummary(
  file: string,
  provider: string,
  warnings: readonly string[],
  { proves = false }: { readonly proves?: boolean } = {},
): Description {
  const description = summary('outbox: run outboxify check in CI', 'ci', (quote) => [
    `${quote(file)} runs ${quote('outboxify check')}.`,
    ...(proves ? [`A second job runs ${quote('outboxify prove')} with the project's tests.`] : []),
    ...(provider === 'gitlab' ? [`It takes effect once ${quote('.gitlab-ci.yml')} includes it.`] : []),
    "Merge the baseline before or with this: later runs use the target branch's.",
    ...warnings.map((warning) => quoteProse(warning, quote)),
  ]);
  return {
    ...description,
    toDo: [...warnings, ...(provider === 'gitlab' ? [`Add to .gitlab-ci.yml: include: [{ local: ${file} }]`] : [])],
  };
}

export function updateSummary(
  { join = false },
  packed: readonly { readonly tarball: string | null }[] = [],
): Description {
  return summary(`outbox: update generated code to outboxify ${version()}`, 'update', (quote) => [
    ...packed.flatMap(({ tarball }) => (tarball === null ? [] : `The runtime's package is now ${quote(tarball)}.`)),
    ...(join ? ['Where the pool could be joined, every query below a scope now takes part in its transaction.'] : []),
    'The runtime is replaced whole. Other generated files are merged with the current templates, and keep their edits.',
  ]);
}

export function migrationSummary(
  table: string,
  service: string,
  {
    change,
    notes = [],
    howToMigrate,
    edits = () => [],
    runtime,
    configFile,
  }: {
    /** Set if the commit adds it. */
    readonly configFile?: string | undefined;
    readonly runtime?: string | undefined;
    /** What happens to the table. A further service on the same database only gets the code. */
    readonly change: 'add' | 'update' | 'none';
    readonly howToMigrate?: string;
    /** What changes in the team's own code. */
    readonly edits?: (quote: (text: string) => string) => readonly string[];
    readonly notes?: readonly string[];
  },
): Description {
  const action =
    change === 'none'
      ? `set up ${service} for the existing ${table} table`
      : `${change} the ${table} table of ${service}`;
  const description = summary(`${table}: ${action}`, `${table}-table-${service}`, (quote) => [
    change === 'none'
      ? `Adds the code with which ${quote(service)} uses the ${table} table. The table stays as it is.`
      : `${change === 'add' ? 'Adds' : 'Updates'} the ${table} table of ${quote(service)} and the code that goes with it.`,
    ...edits(quote),
    ...(configFile === undefined ? [] : [describeConfig(configFile, quote)]),
    ...(runtime === undefined
      ? []
      : [`${quote(`${runtime}/`)} is generated and not yours to maintain. Review the other files.`]),
    'outboxify has not changed the database. Run any new migration before you deploy code that uses the table.',
    ...notes,
  ]);
  return { ...description, toDo: howToMigrate === undefined ? [] : [`Before you deploy a rewrite, ${howToMigrate}.`] };
}

/** Of the wizard's set-up. Without a service, that is only of files of the whole project. */
export function setUpSubject(service: string | null): string {
  return `outbox: set up ${service ?? 'outboxify'}`;
}

export function alertsSummary(service: string): Description {
  return summary(`outbox: add alerts for ${service}`, `alerts-${service}`, (quote) => [
    `Load these rules into Prometheus. They expect the metrics of ${quote(service)} under a job of that name.`,
  ]);
}

export function relaySummary(
  service: string,
  kind: 'relay' | 'connector',
  force: string | undefined,
  repeats?: { readonly summary: string; readonly isAdjustment: boolean },
): Description {
  const [subject, branch] =
    repeats?.isAdjustment === true
      ? [`change what the relay of ${service} repeats`, `repeat-${service}`]
      : [`add the ${kind} of ${service}`, `${kind}-${service}`];
  return summary(`outbox: ${subject}`, branch, (quote) => [
    `Once deployed, the ${kind} publishes the events that ${quote(service)} stores in its outbox, at least once each.`,
    repeats === undefined
      ? 'Deploy the inbox of every subscriber first: handlers in dual-publish still publish too, so events arrive twice.'
      : quoteMarkup(repeats.summary, quote),
    ...(force === undefined ? [] : [`Gate passed by hand: ${quote(force)}`]),
  ]);
}

export function figuresSummary(services: readonly string[]): Description {
  return summary(`outbox: record the figures of ${services.join(', ')}`, 'figures', () => [
    'Records what the database reports about the outbox and inbox. The gate before outbox-only accepts these figures for a week.',
  ]);
}

export function cutOverSummary(
  service: string,
  instant: string,
  { marked, handedOver, rest }: CutOverResult,
): Description {
  return summary(`outbox: record the cut-over of ${service}`, `cut-over-${service}`, (quote) => [
    `Rows from before ${quote(instant)} that the direct publish has sent are marked as sent (${marked} in this run). The relay delivers those that it missed (${handedOver}).`,
    ...(rest.unnoted === 0
      ? []
      : [
          `${rest.unnoted} rows do not record whether they were sent, and wait for ${quote('--unnoted close')} or ${quote('--unnoted deliver')}.`,
        ]),
    'The database has already changed. Reverting this commit removes only the record.',
  ]);
}

export function undoSummary(
  { stage, name }: { readonly stage: string; readonly name: string },
  warnings: readonly string[] = [],
  further: readonly { readonly stage: string; readonly name: string }[] = [],
): Description {
  const title = further.length === 0 ? `${stage} ${name}` : `${further.length + 1} rewrites`;
  return summary(`outbox: undo ${title}`, `undo-${title.replace(' ', '-')}`, (quote) => [
    ...[{ stage, name }, ...further].map(
      (each) => `Restores ${quote(each.name)} as it was before its ${each.stage} rewrite.`,
    ),
    ...warnings.map((text) => quoteMarkup(text, quote)),
    ...(stage === 'inbox'
      ? ['It no longer drops duplicates. Do not deploy this while a relay repeats its events.']
      : []),
  ]);
}
