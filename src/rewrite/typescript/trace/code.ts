import type { Analysis } from '../../../analysis/analysis.js';
import type { ResolvedCall } from '../../../core/finding.js';
import { groupBy } from '../../../core/group.js';
import { oncePerObject } from '../../../core/memo.js';
import type { Span } from '../../../core/place.js';
import type { ts } from '../../../core/typescript.js';
import { isJoined } from '../../../workspace/joins.js';
import { libraryOutboxes } from '../../../workspace/library-outboxes.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { findCall, findFunction, type FunctionNode } from '../../../editing/ast.js';
import { projectOf, type Project } from '../../../editing/project.js';
import { rangeOf } from './trace.js';
import { outboxesOnSamePool } from '../../../workspace/shared-pools.js';

const keyOf = ({ file, start, end }: Span): string => `${file}:${start}:${end}`;

const indexOf = oncePerObject((analysis: Analysis) => {
  const calls = [...analysis.calls()];
  const edges = calls.flatMap((call) =>
    call.callee.kind === 'project' ? call.callee.functions.map(({ span }) => ({ call, callee: span })) : [],
  );
  return {
    calls: new Map(calls.map((call) => [keyOf(call.span), call])),
    callers: groupBy(edges, ({ callee }) => `${callee.file}:${callee.end}`),
  };
});

/** The project's syntax trees, joined with what the analysis knows about their calls. */
export class Code {
  readonly project: Project;

  /** Whether queries take part in the transaction without an edit, because the service's pool is joined. */
  readonly isJoined: boolean;

  /** Only a scope can use the join. */
  constructor(
    readonly context: CodemodContext,
    hasScope = false,
    /** Whether the service's sources include the files that they import from the rest of the repository. */
    readonly hasLibraries = false,
  ) {
    this.isJoined = hasScope && isJoined(context.workspace, context.service);
    this.project = projectOf(context.workspace);
  }

  withLibraries(service = this.context.service): Code {
    return new Code({ ...this.context, service }, this.isJoined, true);
  }

  resolved(node: ts.Node): ResolvedCall | undefined {
    return indexOf(this.context.analysis).calls.get(keyOf(rangeOf(node)));
  }

  /** Returns the innermost function around a span. */
  functionAt(span: Span): FunctionNode | null {
    const source = this.project.source(span.file);
    return source === null ? null : findFunction(source, span);
  }

  callAt(span: Span): ts.CallExpression | null {
    const source = this.project.source(span.file);
    return source === null ? null : findCall(source, span);
  }

  callersOf(fn: FunctionNode): readonly ts.CallExpression[] {
    const { file, end } = rangeOf(fn);
    const edges = indexOf(this.context.analysis).callers.get(`${file}:${end}`) ?? [];
    return edges.flatMap(({ call }) => this.callAt(call.span) ?? []);
  }

  /** Returns the name of the generated function that a call runs, or null. */
  generatedName(node: ts.Node): string | null {
    const callee = this.resolved(node)?.callee;
    const [fn] = callee?.kind === 'project' ? callee.functions : [];
    return fn !== undefined &&
      /(?:^|\/)(?:scope|enlist|capture|store|inbox|with-inbox|integration-event|legacy-send)\.[jt]s$/.test(fn.file) &&
      this.isGenerated(fn.file)
      ? fn.name
      : null;
  }

  isGenerated(file: string): boolean {
    const { service, workspace } = this.context;
    return [service.outbox, ...libraryOutboxes(workspace), ...outboxesOnSamePool(workspace, service)].some((folder) =>
      file.startsWith(`${folder}/`),
    );
  }
}
