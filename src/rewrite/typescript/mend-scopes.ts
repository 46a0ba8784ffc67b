/** Turns the mends of a service's scopes (see scope/mends.ts) into changes of its code and of its undo records. */
import type { ServiceConfig } from '../../core/config.js';
import type { Finding } from '../../core/finding.js';
import type { Reason } from '../../core/outcome.js';
import { ts } from '../../core/typescript.js';
import { lineOf } from '../../editing/ast.js';
import { formatChanges } from '../../editing/format.js';
import { checkTypes } from '../../editing/types-check.js';
import { chain, withChanges } from '../../workspace/changes.js';
import type { Change } from '../../workspace/sink.js';
import { contextFor, type RewriteInput } from '../engine/context.js';
import { Verdict } from '../engine/verdict.js';
import { toChanges } from '../engine/verification.js';
import { planMend, withoutHold, writeMends, type Mend } from './scope/mends.js';
import { findWrittenScopes } from './scope/written-scopes.js';
import { Code } from './reading/code/code.js';
import { findScopeDecorator, findScopeOption } from './reading/code/scope-syntax.js';
import { describe, fileOf, isWrite } from './reading/code/steps.js';
import { breakLongLines } from './writing/edits/long-lines.js';
import { ScopeEdits } from './writing/edits/scope-edits.js';
import { recordMend } from './undo/mended-records.js';
import { traceScope, workOf } from './undo/other-scopes.js';
import { namesAround } from './undo/places.js';

export interface MendedScopes {
  readonly changes: readonly Change[];
  readonly undoRecords: readonly Change[];
  /** One for each scope that is edited. */
  readonly reasons: readonly Reason[];
}

interface HandlerMend extends Mend {
  /** The findings of its handler. Empty if the scan has none. */
  readonly findings: readonly Finding[];
}

/** `scopes` are the calls and decorated methods of one service. */
export async function mendScopes(
  input: RewriteInput,
  { root }: Pick<ServiceConfig, 'root'>,
  scopes: readonly [ts.Node, ...ts.Node[]],
): Promise<MendedScopes> {
  const { workspace } = input;
  const code = new Code(contextFor(input, fileOf(scopes[0]), {}), true);
  let mends = scopes.flatMap((scope) => planScope(code, scope) ?? []);
  if (mends.length === 0) return { changes: [], undoRecords: [], reasons: [] };
  const errors = checkTypes(workspace, await render(code, mends), root)?.errors ?? [];
  mends = mends.map((mend) => {
    const files = [...mend.lateCalls, ...mend.commits].map(({ node }) => fileOf(node));
    const error = errors.find((each) => files.some((file) => each.startsWith(`${file}:`)));
    return error === undefined ? mend : { ...mend, ...withoutHold(mend.call, `Its edit would not compile: ${error}`) };
  });
  let undoRecords: readonly Change[] = [];
  for (const own of Map.groupBy(withoutSharedEdits(mends), ({ findings }) => findings[0]).values()) {
    const recorded = recordMend(withChanges(workspace, undoRecords), own[0]?.findings ?? [], await render(code, own));
    undoRecords = chain(undoRecords, recorded);
  }
  return { changes: await render(code, mends), undoRecords, reasons: mends.map(toReason) };
}

/** An edit of a helper belongs to the first handler that needs it, whose undo leaves it for the others. */
function withoutSharedEdits(mends: readonly HandlerMend[]): readonly HandlerMend[] {
  const seen = new Set<ts.Node>();
  return mends.map((mend) => {
    const lateCalls = mend.lateCalls.filter(({ node }) => !seen.has(node));
    const commits = mend.commits.filter(({ node }) => !seen.has(node));
    for (const { node } of [...lateCalls, ...commits]) seen.add(node);
    return { ...mend, lateCalls, commits };
  });
}

function planScope(code: Code, scope: ts.Node): HandlerMend | null {
  const call = ts.isCallExpression(scope) ? scope : findScopeDecorator(scope);
  if (call === null) return null;
  const { findings: open, safe } = code.context.analysis.result;
  const around = [...open, ...safe.flatMap(({ finding }) => finding ?? [])].filter(
    ({ handler: { span } }) => span.file === fileOf(scope) && span.start < scope.end && scope.end <= span.end,
  );
  const findings = around.filter(({ handler }) =>
    around.every((other) => other.handler.span.start <= handler.span.start),
  );
  try {
    const mend = planWrittenScope(code, scope, call, findings);
    if (mend === null) return null;
    const verdict = new Verdict({});
    writeMends(new ScopeEdits(code, verdict, true), [mend]);
    const obstacle = verdict.firstCause();
    return { ...(obstacle === undefined ? mend : withoutHold(call, obstacle)), findings };
  } catch {
    // A scope that cannot be read must not keep the service from its update, nor stay as it is.
    return { ...withoutHold(call, 'Its code could not be followed.'), findings };
  }
}

function planWrittenScope(
  code: Code,
  scope: ts.Node,
  call: ts.CallExpression,
  [first, ...rest]: readonly Finding[],
): Mend | null {
  const fn = first && code.functionAt(first.handler.span);
  const written = fn && findWrittenScopes(fn, [first, ...rest]).find((each) => each.call.end === call.end);
  if (written) return planMend(code, written);
  const steps = workOf(scope).flatMap((work) => traceScope(work, code));
  const outside = steps.find((step, at) => step.kind === 'external' && steps.slice(0, at).some(isWrite));
  if (outside === undefined) return null;
  return withoutHold(call, `The scan finds no event in it, and ${describe(outside.node)} follows a write.`);
}

async function render(code: Code, mends: readonly Mend[]): Promise<readonly Change[]> {
  const { workspace } = code.context;
  const edits = new ScopeEdits(code, new Verdict({}), true);
  writeMends(edits, mends);
  const plain = toChanges(workspace, edits.finish());
  return formatChanges(workspace, plain, (change) => breakLongLines(workspace, change));
}

function toReason({ call, findings, lateCalls, commits, options, cause }: HandlerMend): Reason {
  const name = findings[0]?.handler.name ?? namesAround(call).join('.');
  const list = (places: readonly { readonly node: ts.Node }[]): string =>
    places.map(({ node }) => describe(node)).join(', ');
  const edits = [
    ...(lateCalls.length > 0 ? [`runs ${list(lateCalls)} right after its commit`] : []),
    ...(commits.length > 0 ? [`commits before ${list(commits)}`] : []),
    ...(options.holds === undefined ? [] : ['holds no write']),
  ];
  const subject = `'${name}' (${fileOf(call)}:${lineOf(call)})`;
  const wasGap = findScopeOption(call, 'protection') === 'gap';
  if (options.protection === undefined || wasGap)
    return { code: 'scope-mended', message: `${subject} now ${edits.join(', and ')}. Its protection stays.` };
  const all = [...edits, `states the lower protection ${options.protection}`];
  const loss = options.protection === 'gap' ? ' A crash before the event is stored loses it.' : '';
  return { code: 'scope-mended', message: `${subject} now ${all.join(', and ')}. ${cause}${loss}` };
}
