/**
 * `Code` is how the tracer and the rules read the project. The analysis describes calls and functions by their ranges
 * in a file (`Span`), whereas a rewrite works on TypeScript's syntax nodes. `Code` translates between the two: from a
 * call node to its callee and effects, from a range to its node, and from a function to its callers.
 *
 * The indexes for that are built on first use, and shared by all instances.
 */
import type { Analysis } from '../../../../analysis/analysis.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import type { Span } from '../../../../core/place.js';
import type { ts } from '../../../../core/typescript.js';
import { findCall, findFunction, type FunctionNode } from '../../../../editing/ast.js';
import { projectOf, type Project } from '../../../../editing/project.js';
import { canJoin } from '../../../../outbox-code/node/join.js';
import { isJoined, isRegistered } from '../../../../workspace/joins.js';
import { packageSources } from '../../../../workspace/runtime-package.js';
import { libraryOutboxes } from '../../../../workspace/library-outboxes.js';
import { outboxesOnSamePool } from '../../../../workspace/shared-pools.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { isUnimportedTransaction } from './event-syntax.js';
import { fileOf, rangeOf } from './steps.js';

/** The generated files that define the functions which rewritten code calls. */
const API_MODULES = [
  'scope',
  'enlist',
  'capture',
  'store',
  'store-ahead',
  'harmless',
  'outside-scope',
  'inbox',
  'with-inbox',
  'skip-duplicates',
  'integration-event',
  'legacy-send',
  'explicit/transaction',
];

const callsByFile = oncePerObject((analysis: Analysis) => Map.groupBy([...analysis.calls()], ({ span }) => span.file));

const callsByEnd = oncePerPair((analysis: Analysis, file: string) =>
  Map.groupBy(callsByFile(analysis).get(file) ?? [], ({ span }) => span.end),
);

const callersByCallee = oncePerObject((analysis: Analysis) => {
  const edges = [...analysis.calls()].flatMap((call) =>
    call.callee.kind === 'project' ? call.callee.functions.map(({ span }) => ({ call, callee: span })) : [],
  );
  return Map.groupBy(edges, ({ callee }) => callee.file);
});

/** Returns a memoized function from a call node to the analysis's record of it, or null if there is none. */
const getCallResolver = oncePerObject((analysis: Analysis) =>
  oncePerObject(
    (node: ts.Node) =>
      callsByEnd(analysis, fileOf(node))
        .get(node.end)
        ?.findLast(({ span }) => span.start === node.getStart()) ?? null,
  ),
);

const oncePerSpan = <Found>(find: (source: ts.SourceFile, span: Span) => Found | null) =>
  oncePerObject((project: Project) =>
    oncePerObject((span: Span) => {
      const source = project.source(span.file);
      return source && find(source, span);
    }),
  );

const getFunctionFinder = oncePerSpan(findFunction);
const getCallFinder = oncePerSpan(findCall);

/** Returns one empty object per project, analysis and settings. Only its identity is used, as `Code.view`. */
const viewsOf = oncePerObject((_: Project) => oncePerPair((_analysis: Analysis, _settings: string) => ({})));

/**
 * Memoizes `find` per `Code.view`, so for all rewrites planned in a service. It must not depend on a call frame, a
 * user's answer or an option.
 */
export function oncePerView<Key, Fact>(find: (code: Code, key: Key) => Fact): (code: Code, key: Key) => Fact {
  const factsOf = oncePerObject((_: object) => new Map<Key, Fact>());
  return (code, key) => factsOf(code.view).getOrInsertComputed(key, () => find(code, key));
}

/** The project's syntax trees, joined with what the analysis knows about their calls. */
export class Code {
  readonly project: Project;

  /**
   * True if the service passes its pool to the generated `joinPool`, so that queries join the open transaction without
   * an edit.
   */
  readonly isJoined: boolean;

  /** Cache key for `oncePerView`, shared by all instances with the same project, analysis and settings. */
  readonly view: object;

  /** Returns the innermost function around a span. */
  readonly functionAt: (span: Span) => FunctionNode | null;

  private readonly resolve: (node: ts.Node) => ResolvedCall | null;
  private readonly generatedFolders: readonly string[];

  /**
   * `hasScope`: whether the rewrite wraps code in `withOutbox` or `withInbox`. Without such a scope, `joinPool` has no
   * effect.
   */
  constructor(
    readonly context: CodemodContext,
    hasScope = false,
    /** Whether the service's sources include the files that they import from the rest of the repository. */
    readonly hasLibraries = false,
  ) {
    const { workspace, service, analysis } = context;
    const mayJoin = (): boolean =>
      context.avoidsHooks !== true && isRegistered(workspace, service) && canJoin(workspace, service);
    this.isJoined = hasScope && (isJoined(workspace, service) || mayJoin());
    this.project = projectOf(workspace);
    this.functionAt = getFunctionFinder(this.project);
    this.resolve = getCallResolver(analysis);
    this.generatedFolders = [
      service.outbox,
      packageSources,
      ...libraryOutboxes(workspace),
      ...outboxesOnSamePool(workspace, service),
    ].map((folder) => `${folder}/`);
    this.view = viewsOf(this.project)(
      analysis,
      JSON.stringify([
        service,
        this.isJoined,
        hasLibraries,
        context.disabledGuesses,
        this.generatedFolders,
        context.services.map(({ outbox }) => outbox),
      ]),
    );
  }

  /** Returns a `Code` whose sources include the files that the service imports from the rest of the repository. */
  withLibraries(service = this.context.service): Code {
    return new Code({ ...this.context, service }, this.isJoined, true);
  }

  /** Returns the callee and the effects that the analysis recorded for a call, if any. */
  resolved(node: ts.Node): ResolvedCall | undefined {
    return this.resolve(node) ?? undefined;
  }

  callAt(span: Span): ts.CallExpression | null {
    return getCallFinder(this.project)(span);
  }

  callersOf(fn: FunctionNode): readonly ts.CallExpression[] {
    const { file, end } = rangeOf(fn);
    const edges =
      callersByCallee(this.context.analysis)
        .get(file)
        ?.filter(({ callee }) => callee.end === end) ?? [];
    return edges.flatMap(({ call }) => this.callAt(call.span) ?? []);
  }

  /**
   * If a call runs a function that outboxify generated, such as `withOutbox` or `enlist`, returns that function's name.
   * Otherwise null.
   */
  generatedName(node: ts.Node): string | null {
    const callee = this.resolved(node)?.callee;
    const [fn] = callee?.kind === 'project' ? callee.functions : [];
    if (fn === undefined) return isUnimportedTransaction(node) ? 'transaction' : null;
    if (!this.isGenerated(fn.file)) return null;
    if (!API_MODULES.some((name) => fn.file.replace(/\.[jt]s$/, '').endsWith(`/${name}`))) return null;
    return fn.name;
  }

  /** True for a file of outboxify's own code, in a folder that this service uses. */
  isGenerated(file: string): boolean {
    return this.generatedFolders.some((folder) => file.startsWith(folder));
  }
}
