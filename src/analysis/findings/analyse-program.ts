import type { Catalog } from '../../adapters/catalog.js';
import type { Config } from '../../core/config.js';
import type { Finding, ResolvedCall, Unresolved } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { OnProgress } from '../../core/progress.js';
import type { ScanResult, SkippedFile } from '../../core/report.js';
import type { Frontend } from '../../ir/frontend.js';
import { readStorage } from '../../workspace/handles.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { findManifests, findParts } from '../../workspace/manifests.js';
import { outboxFolders } from '../../workspace/services.js';
import { packageSources } from '../../workspace/runtime-package.js';
import { isInRuntime, poolFolder } from '../../workspace/layout.js';
import type { Workspace } from '../../workspace/workspace.js';
import { OBSERVING_SUBSCRIBER } from '../heuristics/observers.js';
import { createState } from '../interpreter/create-state.js';
import { toSkippedFile } from '../interpreter/internal-errors.js';
import { combineModels, type Model } from '../interpreter/model.js';
import type { InterpreterState, Project } from '../interpreter/state.js';
import { busState } from '../models/bus/state.js';
import { outboxEventsOf } from '../models/libraries/outbox-events.js';
import { scopeCallsOf } from '../models/libraries/scope-calls.js';
import { nearest } from '../symbols/candidates.js';
import { functionKey, spanKey } from '../symbols/keys.js';
import { togetherIn } from '../symbols/processes.js';
import type { Program } from '../symbols/program.js';
import { lowerFinding } from '../warnings/lower.js';
import { sideEffectsIn } from '../warnings/side-effects.js';
import { isAboutWriteIn } from './caller-writes.js';
import { deliveryOf } from './delivery.js';
import { runEntries } from './entries.js';
import { findingGroups, type EntryWalk } from './findings.js';
import { noteMissedSubscriptions } from './missed-subscriptions.js';
import { observedEvents } from './observers.js';
import { listEventFaults } from './outbox-events.js';
import { outsideCallers } from './outside-callers.js';
import { classifyPublishes } from './safe.js';
import { findJoinedPools } from './joined-pools.js';
import { isCompoundWrite } from './compound-writes.js';
import { applyScopes, isCaptured, withOwnPartialCommits } from './scoped.js';
import { isShortcutIn } from './shortcuts.js';
import { specialFunctions } from './special-functions.js';
import { findStoredEvents, withStoredJobs } from './stored-events.js';
import { subscribersOf } from './subscribers.js';
import { listRest } from './unlisted.js';
import { CUT_OFF, unresolvedOf } from './unresolved.js';
import { unseenCallers } from './unseen-callers.js';
import { weighFindings } from './weigh.js';

/** What the functions of a project do, all files and those beside it included. Plain data. */
export interface ProgramAnalysis extends Pick<
  ScanResult,
  'findings' | 'safe' | 'subscribers' | 'stored' | 'unresolved' | 'eventFaults'
> {
  readonly calls: readonly ResolvedCall[];
  /** Code that nests too deeply, and functions in which the analysis failed. */
  readonly notAnalysed: readonly SkippedFile[];
}

/** Interprets a project from every entry, and derives its findings, safe publishes and subscribers. */
export function analyseProgram({
  workspace,
  config,
  program,
  catalog,
  missingModules,
  isJavaScript,
  slice,
  skipped,
  frontend,
  models,
  onProgress,
}: {
  readonly onProgress?: OnProgress;
  readonly frontend: Pick<Frontend, 'isSource' | 'findAnswerUse'>;
  readonly models: readonly Model[];
  readonly workspace: Workspace;
  readonly config: Config;
  readonly program: Program;
  readonly catalog: Catalog;
  readonly isJavaScript: boolean;
  readonly slice?: Project['slice'];
  readonly missingModules: Project['missingModules'];
  /** Files that were not read. */
  readonly skipped: readonly SkippedFile[];
}): ProgramAnalysis {
  const ofServices = outboxFolders(workspace, config);
  const pools = ofServices.map((outbox) => poolFolder({ outbox }));
  const outboxes = [...ofServices, ...pools, packageSources, ...libraryOutboxes(workspace)];
  const manifests = findManifests(workspace);
  const packageOf = nearest(manifests.map(({ root }) => root));
  const isDependency = (name: string): boolean => manifests.some(({ dependencies }) => dependencies.has(name));
  const serviceOf = nearest(findParts(workspace));
  const isTogether = togetherIn(program, serviceOf);
  const isGenerated = (file: string): boolean => outboxes.some((outbox) => file.startsWith(`${outbox}/`));
  const isRuntime = isInRuntime;
  const state = createState({
    program,
    catalog,
    model: combineModels(models),
    disabledHeuristics: new Set(config.disabledHeuristics),
    isGenerated,
    ...specialFunctions({ program, config, outboxes, libraries: libraryOutboxes(workspace), isRuntime, isDependency }),
    packageOf,
    serviceOf,
    storageOf: readStorage(workspace, config),
    isTogether,
    missingModules,
    isJavaScript,
    slice,
  });
  const groups = findingGroups(
    {
      isAboutWrite: isAboutWriteIn(program),
      isShortcut: isShortcutIn(program),
      findSideEffect: isJavaScript ? sideEffectsIn(state) : () => null,
    },
    scopeCallsOf(state),
    state.disabledHeuristics,
  );
  const entries = runEntries(state, groups, onProgress);
  const textOf = ({ file, start, end }: Span): string => shorten((workspace.read(file) ?? '').slice(start, end));
  const isObserved = observedEvents(state, { trustsNames: !state.disabledHeuristics.has(OBSERVING_SUBSCRIBER.id) });
  const findings = groups.findings({ textOf }, isObserved);
  const isRelay = (file: string): boolean =>
    outboxes.some((outbox) => file.startsWith(`${outbox}/`) && file.slice(outbox.length + 1).startsWith('relay/'));
  const joinsAtPool = findJoinedPools(workspace, config, ofServices);
  if (isJavaScript) noteMissedSubscriptions(state);
  const subscribers = subscribersOf(state, { deliver: deliveryOf(state), workspace, frontend, joinsAtPool });
  const findUnseenCaller = unseenCallers(
    state,
    workspace,
    skipped.filter(({ file }) => frontend.isSource(file)),
  );
  const { safe, undecided } = classifyPublishes(entries, findings, {
    isRelay,
    isGenerated,
    isObserved,
    isKnownObserved: observedEvents(state, { trustsNames: false }),
    disabledHeuristics: state.disabledHeuristics,
    findUnseenCaller,
    findOutsideCaller: outsideCallers(state, entries),
    isUnfollowed: ({ span }) => state.unfollowed.has(spanKey(span)),
    isOnlyStored: ({ file, span }) => {
      const key = functionKey(file, program.functionAt(span)?.id ?? -1);
      return state.storedCallbacks.has(key) && !state.called.has(key);
    },
  });
  const staged = applyScopes(
    // `withInbox` records the delivery and then calls the work, whose publishes are the subscriber's own matter.
    findings.filter(({ handler }) => !(isGenerated(handler.file) && /\/with-inbox\.[jt]s$/.test(handler.file))),
    scopeCallsOf(state),
    { joinsAtPool, events: outboxEventsOf(state), isCompound: (write) => isCompoundWrite(state, workspace, write) },
  );
  const unresolved = unresolvedOf(entries, findings, { safe, undecided, isRelay }).filter(
    ({ file }) => !isRuntime(file),
  );
  const rest = listRest(
    (state.model.dispatches(state) ?? []).filter(({ span }) => !isGenerated(span.file)),
    findings,
    { safe: [...safe, ...staged.safe], unresolved, undecided },
  );
  const lower = (finding: Finding): Finding =>
    isJavaScript ? lowerFinding(finding, groups.listWays(finding), { state, findings, subscribers, textOf }) : finding;
  const weigh = weighFindings({ state, workspace, entries, subscribers, listEffects: groups.listEffects });
  return {
    findings: staged.findings.map((finding) =>
      withOwnPartialCommits(withPassedClasses(state, lower(weigh(finding))), scopeCallsOf(state)),
    ),
    safe: [...safe.map((each) => withOwnPartialCommits(each, scopeCallsOf(state))), ...staged.safe, ...rest.safe],
    subscribers,
    stored: [...findStoredEvents(entries), ...withStoredJobs(staged.stored, entries, scopeCallsOf(state))],
    eventFaults: listEventFaults(outboxEventsOf(state), { entries, findings }, { textOf }, ({ publish }) =>
      isCaptured(publish, scopeCallsOf(state)),
    ),
    unresolved: [...unresolved, ...rest.unresolved, ...cutShort(state, entries)].sort((a, b) =>
      a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line,
    ),
    calls: [...state.calls.values()].map((call) => {
      const deliveries =
        call.callee.kind === 'project' && !call.effects.publish
          ? undefined
          : busState(state).deliveries.get(spanKey(call.span));
      return deliveries === undefined ? call : { ...call, deliveries };
    }),
    notAnalysed: [...[...state.tooDeep].map(tooDeep), ...[...state.failures.values()].map(toSkippedFile)],
  };
}

/** Where the publish does not tell the message's class, the handler's call of the port may. */
function withPassedClasses(state: InterpreterState, finding: Finding): Finding {
  const { publish } = finding;
  const call = publish.messageClasses === undefined && publish.route.client === null ? publish.path[0] : undefined;
  const messageClasses = call === undefined ? [] : (state.model.passedClasses(state, call.span) ?? []);
  return messageClasses.length === 0 ? finding : { ...finding, publish: { ...publish, messageClasses } };
}

/** Where the analysis stopped short of what the code can do. */
function cutShort(state: InterpreterState, entries: readonly EntryWalk[]): Unresolved[] {
  // One function may be made into many: `asyncHandler(create)`, `asyncHandler(remove)`.
  const refs = new Map(
    [...state.cut.values(), ...entries.filter(({ walk }) => walk.isCut).map(({ ref }) => ref)].map((ref) => [
      spanKey(ref.span),
      ref,
    ]),
  );
  return [...refs.values()].map(({ file, line, name }) => ({
    file,
    line,
    text: name,
    cause: CUT_OFF,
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
  const line = text
    .replace(/\r?\n[ \t]*(?=\??\.\w)/g, '')
    .replace(/\s+/g, ' ')
    .trim();
  return line.length <= 100 ? line : `${line.slice(0, 99)}…`;
}
