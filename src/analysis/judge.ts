import type { Catalog } from '../adapters/catalog.js';
import type { Config } from '../core/config.js';
import type { ResolvedCall, Unresolved } from '../core/finding.js';
import type { Span } from '../core/place.js';
import type { ScanResult, SkippedFile } from '../core/report.js';
import { libraryOutboxes } from '../workspace/library-outboxes.js';
import { findManifests, findParts } from '../workspace/manifests.js';
import { outboxFolders } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import { deliveryOf } from './buses/delivery.js';
import { noScopeCalls } from './effects/scope-calls.js';
import { applyScopes } from './findings/scoped.js';
import { findStoredEvents } from './findings/stored-events.js';
import { nearest } from './program/candidates.js';
import { findContexts, givenValues } from './injection/contexts.js';
import { unresolvedOf } from './findings/unresolved.js';
import { unseenCallers } from './findings/unseen-callers.js';
import { runEntries } from './findings/entries.js';
import { findingGroups, type EntryWalk } from './findings/findings.js';
import { collectProviders } from './injection/providers.js';
import { keptNothing } from './values/kept.js';
import { BUDGET } from './run/budget.js';
import { spanKey, type Machine } from './run/machine.js';
import { noLists } from './values/lists.js';
import { observedEvents } from './buses/observers.js';
import { findPlugIns } from './injection/plug-ins.js';
import { togetherIn } from './program/processes.js';
import type { Program } from './program/program.js';
import { classifyPublishes } from './findings/safe.js';
import { findServiceObjects } from './injection/service-objects.js';
import { specialFunctions } from './program/special-functions.js';
import { subscribersOf } from './buses/subscribers.js';
import { externalOf } from './values/values.js';
import { noMiddlewares } from './middlewares/middlewares.js';
import { findMissingModules } from './program/missing-modules.js';
import type { ModuleLinks } from './program/resolve-modules.js';
import { toSkippedFile } from './run/internal-errors.js';

/** What the functions of a project do, all files and those beside it included. Plain data. */
export interface Judged extends Pick<ScanResult, 'findings' | 'safe' | 'subscribers' | 'stored' | 'unresolved'> {
  readonly calls: readonly ResolvedCall[];
  /** Code that nests too deeply, and functions in which the analysis failed. */
  readonly notAnalysed: readonly SkippedFile[];
}

/** Runs a project from every entry, and judges what it does. */
export function judge({
  workspace,
  config,
  program,
  catalog,
  links,
  skipped,
}: {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly program: Program;
  readonly catalog: Catalog;
  readonly links: ModuleLinks;
  /** Files that were not read. */
  readonly skipped: readonly SkippedFile[];
}): Judged {
  const outboxes = [...outboxFolders(workspace, config), ...libraryOutboxes(workspace)];
  const manifests = findManifests(workspace);
  const packageOf = nearest(manifests.map(({ root }) => root));
  const isDependency = (name: string): boolean => manifests.some(({ dependencies }) => dependencies.has(name));
  const isTogether = togetherIn(program, nearest(findParts(workspace)));
  const machine = newMachine(program, catalog, {
    ...specialFunctions({ program, config, outboxes, isDependency }),
    packageOf,
    isTogether,
    missingModules: findMissingModules(program, { workspace, links, catalog }),
  });
  const groups = findingGroups();
  const entries = runEntries(machine, groups);
  const textOf = ({ file, start, end }: Span): string => shorten((workspace.read(file) ?? '').slice(start, end));
  const isObserved = observedEvents(machine);
  const findings = groups.findings({ textOf }, isObserved);
  const isRelay = (file: string): boolean => outboxes.some((outbox) => file.startsWith(`${outbox}/relay/`));
  const isGenerated = (file: string): boolean => outboxes.some((outbox) => file.startsWith(`${outbox}/`));
  const subscribers = subscribersOf(machine, { deliver: deliveryOf(machine), workspace });
  const findUnseenCaller = unseenCallers(machine, workspace, skipped);
  const { safe, undecided } = classifyPublishes(entries, findings, {
    isRelay,
    isGenerated,
    isObserved,
    findUnseenCaller,
  });
  const staged = applyScopes(
    // `withInbox` records the delivery and then calls the work, whose publishes are the subscriber's own matter.
    findings.filter(({ handler }) => !(isGenerated(handler.file) && /\/with-inbox\.[jt]s$/.test(handler.file))),
    machine.scopeCalls,
  );
  return {
    findings: staged.findings,
    safe: [...safe, ...staged.safe],
    subscribers,
    stored: [...findStoredEvents(entries), ...staged.stored],
    unresolved: [...unresolvedOf(entries, findings, { safe, undecided, isRelay }), ...cutShort(machine, entries)].sort(
      (a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line),
    ),
    calls: [...machine.calls.values()].map((call) => {
      const deliveries = call.effects.publish ? machine.deliveries.get(spanKey(call.span)) : undefined;
      return deliveries === undefined ? call : { ...call, deliveries };
    }),
    notAnalysed: [...[...machine.tooDeep].map(tooDeep), ...[...machine.failures.values()].map(toSkippedFile)],
  };
}

/** A machine that has run nothing yet. */
function newMachine(
  program: Program,
  catalog: Catalog,
  given: Pick<Machine, 'special' | 'specialExternal' | 'packageOf' | 'isTogether' | 'missingModules'>,
): Machine {
  const { providers, given: called, injected, factories, hung } = collectProviders(program, catalog);
  const contexts = findContexts(program, catalog);
  return {
    program,
    catalog,
    ...given,
    providers,
    injected,
    factories,
    services: findServiceObjects(program, catalog),
    contexts: contexts.made,
    handlers: new Map(
      [...called, ...contexts.given, ...findPlugIns(program, catalog)].map(([key, names]) => [key, givenValues(names)]),
    ),
    extensions: {
      values: new Map([...hung].map(([key, name]) => [key, new Map([['', externalOf(name)]])])),
      sought: new Set(),
    },
    byName: { known: new Map(), isSeeking: false },
    summaries: new Map(),
    ofClosures: new Map(),
    lost: new Map(),
    running: new Set(),
    caller: null,
    nested: new Map(),
    fields: new Map(),
    methods: new Map(),
    instances: new Map(),
    shapes: new Map(),
    variables: new Map(),
    assigned: new Map(),
    lists: noLists(),
    kept: keptNothing(),
    relayed: new Set(),
    eventTables: new Set(),
    claimed: new Set(),
    transactions: new Map(),
    calls: new Map(),
    deliveries: new Map(),
    scopeCalls: noScopeCalls(),
    subscribers: new Map(),
    subscribed: new Map(),
    actions: new Map(),
    sources: new Map(),
    hearing: new Map(),
    hooks: new Map(),
    handedOver: new Map(),
    notRun: new Map(),
    owners: new Map(),
    arounds: new Map(),
    middlewares: noMiddlewares(),
    timed: new Set(),
    tellers: new Map(),
    added: new Map(),
    called: new Set(),
    choosers: new Set(),
    tooDeep: new Set(),
    failures: new Map(),
    unreadCalls: new Map(),
    cut: new Map(),
    cuts: 0,
    budget: BUDGET,
    given: BUDGET,
    spent: 0,
    inVain: new Map(),
    depth: 0,
  };
}

/** Where the analysis stopped short of what the code can do. */
function cutShort(machine: Machine, entries: readonly EntryWalk[]): Unresolved[] {
  // One function may be made into many: `asyncHandler(create)`, `asyncHandler(remove)`.
  const refs = new Map(
    [...machine.cut.values(), ...entries.filter(({ walk }) => walk.isCut).map(({ ref }) => ref)].map((ref) => [
      spanKey(ref.span),
      ref,
    ]),
  );
  return [...refs.values()].map(({ file, line, name }) => ({
    file,
    line,
    text: name,
    hint: `More code is reached from '${name}' than is followed: what lies behind may be missing here. Scan its parts by themselves.`,
  }));
}

function tooDeep(file: string): SkippedFile {
  return {
    file,
    reason: 'unparsable',
    message: `'${file}' nests code too deeply to be followed: parts of it were passed over.`,
  };
}

function shorten(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim();
  return line.length <= 100 ? line : `${line.slice(0, 99)}…`;
}
