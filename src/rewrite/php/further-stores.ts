/**
 * Rewrites a handler again whose explicit form has come to dispatch a further message, or to store one that has no route.
 * Its undo record takes the patch out in memory, so the new message passes every rule.
 */
import { ToolError } from '../../core/errors.js';
import { isStorable, type Handler, type Stage } from '../../core/finding.js';
import { sourceOf, type PhpNode } from '../../frontends/php/syntax.js';
import { readSymfonyRoutes } from '../../outbox-code/symfony/whitelist.js';
import type { CodemodContext, HandlerFindings, Planned } from '../engine/codemod.js';
import { planAfterEdits } from '../engine/publish-first.js';
import { isRefused } from '../engine/results.js';
import { furtherEventsStage, textAfter, undoRecords } from '../engine/undo-records.js';
import { ancestorsOf, contains, findAll, nameOf, ofType, type Located } from './reading/source/nodes.js';
import { parseFile } from './reading/source/project.js';
import { PhpCode } from './reading/trace/code.js';
import { anchorOf, findOutboxCalls } from './reading/trace/regions.js';
import { listTransportNames } from './reading/trace/routing.js';
import { needsOnlyTransaction } from './rules/own-database.js';
import { revertFile } from './undo/file-undo.js';

/** Returns null unless the handler has such a patch of a rewrite, and the explicit form still fits. */
export function planFurtherStores(
  findings: HandlerFindings,
  context: CodemodContext,
  plan: (findings: HandlerFindings, context: CodemodContext) => Planned,
): Planned | null {
  const stored = findings.filter((each) => each.stage === 'dual-publish' && !needsOnlyTransaction(each));
  if (stored.length === 0 || context.integrationEvent === true) return null;
  const code = new PhpCode(context);
  const handler = code.project.functionAt(findings[0].handler.span);
  if (handler === null || findOutboxCalls(handler, /^store$/).length === 0) return null;
  const routed = readSymfonyRoutes(context.workspace, context.service).map(({ type }) => type);
  const isRouted = (name: string): boolean => code.project.lineage(name).some((each) => routed.includes(each));
  const messages = stored.flatMap(({ publish }) => publish.messageClasses ?? []);
  const hasDispatch = findings.some((each) => each.stage === 'legacy' && isStorable(each));
  if (!hasDispatch && messages.every(isRouted)) return null;
  const original =
    readOriginal(context, findings[0].handler, handler.file.text) ?? readAroundAddition(code, handler, findings);
  if (original === null) return null;
  const { file, node } = handler;
  const stampedTransports = messages.filter(isRouted).flatMap((message) => listTransportNames(code, message));
  const removal = { file: file.path, start: node.start, end: node.end, text: original };
  const planned = planAfterEdits([removal], findings, { ...context, form: 'explicit', stampedTransports }, plan);
  if (planned === null || isRefused(planned.result)) return null;
  if (planned.result.kind !== 'edits') return planned;
  const { edits } = planned.result;
  if (!hasDispatch) return { ...planned, result: { ...planned.result, edits: edits.slice(1) } };
  // A patch with another transaction than a rewrite would add is left alone.
  const count = (text: string): number => text.split('->wrapInTransaction(').length;
  return count(edits[0]?.text ?? '') === count(file.text) ? planned : null;
}

/** An addition directly behind the patch counts as an edit of it. So it is set aside, and then put back. */
function readAroundAddition(code: PhpCode, handler: Located, findings: HandlerFindings): string | null {
  const { file, node } = handler;
  const findLast = (stage: Stage): PhpNode | undefined =>
    findings
      .flatMap((each) => (each.stage === stage ? (anchorOf(code, handler, each.publish) ?? []) : []))
      .toSorted((a, b) => a.start - b.start)
      .at(-1);
  const [stored, added] = [findLast('dual-publish'), findLast('legacy')];
  if (stored === undefined || added === undefined || added.start < stored.end) return null;
  const siblings = ancestorsOf(stored).find((each) => contains(each, added))?.children ?? [];
  const [start = 0, end = 0] = [stored, added].map((call) => siblings.find((each) => contains(each, call))?.end);
  const [addition, rest] = [file.text.slice(start, end), file.text.slice(end, node.end)];
  const original = readOriginal(code.context, findings[0].handler, file.text.slice(0, start) + file.text.slice(end));
  if (original?.endsWith(rest) !== true) return null;
  const listVariables = (text: string): readonly string[] => text.match(/\$\w+/g) ?? [];
  const ofPatch = listVariables(file.text.slice(node.start, start)).filter(
    (each) => !listVariables(original).includes(each),
  );
  if (listVariables(addition).some((each) => ofPatch.includes(each))) return null;
  return original.slice(0, -rest.length) + addition + rest;
}

/** Returns a method without its patch, or null if that has no record or was edited. */
function readOriginal({ workspace }: CodemodContext, { file, name }: Handler, present: string): string | null {
  const records = undoRecords(workspace).filter((each) => each.file === file && each.name === name);
  const steps = [furtherEventsStage, 'dual-publish']
    .flatMap((stage) => records.filter((each) => each.stage === stage))
    .flatMap(({ files }) => files.filter((each) => each.file === file));
  let text = present;
  try {
    for (const { before, patch } of steps) {
      const after = before === null ? null : textAfter(before, patch);
      if (before === null || after === null) return null;
      ({ text } = revertFile({ file, before, after }, text));
    }
  } catch (error) {
    if (error instanceof ToolError && error.code === 'changed-since') return null;
    throw error;
  }
  const reverted = parseFile(file, text);
  const [method, twin] = findAll([reverted.root], ofType('method_declaration')).filter((each) =>
    name.endsWith(`.${nameOf(reverted, each)}`),
  );
  if (method === undefined || twin !== undefined) return null;
  return findOutboxCalls({ file: reverted, node: method }, /^store$/).length > 0 ? null : sourceOf(reverted, method);
}
