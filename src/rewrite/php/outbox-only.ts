/**
 * Moves a PHP handler from dual-publish to outbox-only, where only the relay sends. There are three cases:
 * - The handler has a scope: `dualPublish(…)` becomes `storeOnly(…)`.
 * - It has the explicit form: `store(…, alsoSends: true)` becomes `storeForRelay(…)`, and its dispatch stays as a fallback.
 * - The scope of a caller or of an inbox stores its messages: it gets a `storeOnly` scope of its own.
 */
import type { CodemodResult } from '../../core/outcome.js';
import { recordOutboxOnly } from '../../core/rewrite-record.js';
import { classNameOf } from '../../frontends/php/names.js';
import { fieldOf } from '../../frontends/php/syntax.js';
import { shortName } from '../../ir/php.js';
import type { HandlerFindings } from '../engine/codemod.js';
import { refuse } from '../engine/refusal.js';
import { planOneTransaction } from './one-transaction/one-transaction-scope.js';
import { planOneWriteScope } from './scope/scope.js';
import { dropAlsoSends } from './writing/edits/also-sends.js';
import { isThroughPort } from './writing/capture/ports.js';
import { blocked, readFunction } from './writing/capture/scope.js';
import { describeSubject, type Plan } from './rules/plan-state.js';
import { dropsEnvelope, expectsDispatch, findStores } from './reading/trace/store-calls.js';
import { canHoldCommits, isImplemented } from './rules/implementations.js';
import { replace } from './reading/source/layout.js';
import { argumentValues, contains, describe, findAll, nameOf, type Located } from './reading/source/nodes.js';
import { classAround, isTestFile } from './reading/source/project.js';
import { anchorOf, findOutboxCalls } from './reading/trace/regions.js';

const ONLY_THE_RELAY =
  "Only the relay sends these messages now. In development and in tests they wait in the outbox until 'app:outbox:dispatch' runs.";

const DISPATCH_STAYS =
  "The dispatch stays. It sends only a message that could not be stored, and every message while 'OUTBOX_SCOPES' is off.";

/** Ends the legacy send: a scope becomes `storeOnly`, and a `store` becomes `storeForRelay`. */
export function planOutboxOnly(plan: Plan, findings: HandlerFindings): CodemodResult {
  const { context } = plan.code;
  const [unmet] = context.gate;
  if (unmet !== undefined && context.force === null)
    refuse('gate-not-met', `${unmet.message} Pass it with '--force <why>'; the commit will say why.`);
  const handler = readFunction(plan, findings[0].handler.span);
  if (handler === null) return blocked(plan, "// Change 'dualPublish' to 'storeOnly', or 'store' to 'storeForRelay'.");
  const { file } = handler;
  const scopes = findOutboxCalls(handler, /^dualPublish$/).filter((node) => storesOnly(plan, { file, node }, findings));
  const stores = findStores(handler).filter(
    (node) => nameOf(file, node) === 'store' && dropsEnvelope(node) && isImplemented(plan, 'storeForRelay'),
  );
  // The findings that neither a scope of this handler nor an explicit `store` covers.
  const uncovered = findings.filter((finding) => {
    const anchor = anchorOf(plan.code, handler, finding.publish);
    if (anchor === undefined) return true;
    return !scopes.some((scope) => contains(scope, anchor)) && !stores.some(({ end }) => end <= anchor.start);
  });
  const followUps = [
    ONLY_THE_RELAY,
    ...(stores.length > 0 ? [DISPATCH_STAYS] : []),
    ...testsNote(plan, handler, findings),
  ];
  // The scope of a caller, or of an inbox, stores other messages too. The innermost scope decides the stage.
  if (uncovered.length === findings.length) {
    const [store] = findStores(handler).filter(
      (node) => nameOf(file, node) === 'store' && (!dropsEnvelope(node) || expectsDispatch({ file, node })),
    );
    if (store !== undefined)
      refuse(
        'transaction-shape',
        `${describe({ file, node: store })} cannot become 'storeForRelay'. Delete the dispatch of its message by hand, with 'alsoSends'.`,
      );
    const planScope = canHoldCommits(context) ? planOneWriteScope : planOneTransaction;
    const result = planScope(plan, findings, 'storeOnly');
    return result.kind === 'edits' ? { ...result, followUps: [...followUps, ...plan.verdict.notes] } : result;
  }
  if (uncovered[0] !== undefined)
    refuse(
      'several-publishes',
      `${describeSubject(plan)} stores some messages itself, but not the one at ${uncovered[0].publish.file}:${uncovered[0].publish.line}. Add its class to the handler's scope first.`,
    );
  const edits = scopes.map((scope) => replace(file, fieldOf(scope, 'name') ?? scope, 'storeOnly'));
  for (const node of stores)
    edits.push(replace(file, fieldOf(node, 'name') ?? node, 'storeForRelay'), ...dropAlsoSends({ file, node }));
  const record = recordOutboxOnly(findings, scopes.length > 0);
  return { kind: 'edits', edits, record, followUps: [...followUps, ...plan.verdict.notes] };
}

/** Whether a scope lists only messages of these findings, whose subscribers the gate has checked. */
function storesOnly({ code }: Plan, scope: Located, findings: HandlerFindings): boolean {
  const { file, node } = scope;
  if (findOutboxCalls(scope, /^publishThrough$/).length > 0) return true;
  const ownClasses = findings
    .flatMap((each) => (isThroughPort(each) ? code.generatedClass('ClientCall') : (each.publish.messageClasses ?? [])))
    .flatMap((name) => code.project.lineage(name));
  return findAll(argumentValues(node).slice(0, 1), ({ type }) => type === 'class_constant_access_expression').every(
    ({ children: [name] }) => name !== undefined && ownClasses.includes(classNameOf(file, name)),
  );
}

/** Returns a note that lists the tests which may expect the send, or no note if there are none. */
function testsNote({ code: { project } }: Plan, handler: Located, findings: HandlerFindings): readonly string[] {
  const owner = shortName(classAround(handler)?.name ?? '');
  const messages = findings.flatMap(({ publish }) => publish.messageClasses ?? []).map(shortName);
  const files = [...new Set(messages.flatMap(project.filesMentioning))].filter((path) => {
    const text = project.file(path)?.text ?? '';
    return (
      isTestFile(path) &&
      ((text.includes(owner) && !/[,:]\s*new [\w\\]*InMemoryOutbox\(/.test(text)) ||
        /\b(?:getSent|InMemoryTransport|InteractsWithMessenger)\b/.test(text))
    );
  });
  if (files.length === 0) return [];
  return [`These tests may expect the message to be sent at once: ${files.join(', ')}.`];
}
