/** Captures the sends of a site, gives them routes, and declares its `outboxEvent`. */
import type { RecordedOption } from '../../../core/rewrite-record.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { freeName, takenNames } from '../../../editing/scope.js';
import { quoted } from '../../../editing/style.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { planFailedSends } from '../sending/failed-sends.js';
import { returnsValue } from '../sending/sends.js';
import { writeStoredCall } from '../sending/stored-call-edits.js';
import { isPlainFunction } from '../reading/calls/package-publish.js';
import { describe, fileOf, isStoredCall } from '../reading/code/steps.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { askAboutCompensation } from '../rules/compensating-catches.js';
import { checkExpectations } from '../rules/expected-messages.js';
import { needsIdInBody } from '../rules/id-place.js';
import { checkCapturable, writeCaptures } from '../writing/capture/publish-rules.js';
import { checkResult } from '../writing/capture/result-rules.js';
import { planEvents } from '../writing/capture/routes.js';
import { callbackOf } from '../writing/capture/send-callbacks.js';
import { separateModes } from '../writing/capture/send-modes.js';
import type { PlannedEdits } from '../writing/edits/finish.js';
import type { PlacedSite } from './dual-publish.js';
import type { Placement } from './placement.js';
import type { Publication } from './publishers.js';
import type { FormState, Site } from './sites.js';

/** The route of a stored call is named after its object and its method. */
const LONGEST_NAME = 32;

export interface PlannedEvent extends PlannedEdits {
  readonly options: readonly RecordedOption[];
}

/** `taken` has the names of the handler's other events. */
export function planEvent(shared: FormState, site: PlacedSite, taken: Set<string>): PlannedEvent {
  // Routes are planned once for each list of steps.
  const state = { ...shared, steps: [...shared.steps] };
  const { code, edits, verdict } = state;
  const { sends, around, start, publications } = site;
  for (const { step, block, flow, isSynchronous } of sends) {
    checkCapturable(state, step, block);
    if (callbackOf(step) !== undefined)
      refuse('publish-options', `${describe(step.call)} reports its outcome to a callback.`);
    if (isSynchronous || around !== null) checkResult(state, step, flow, { isInBlock: block !== null });
    if (around !== null) askAboutCompensation(state, step);
  }
  const blocks = new Map(sends.map(({ step, block }) => [step, block]));
  const awaited = new Map(sends.map(({ step }) => [step, 'awaited'] as const));
  const modes = separateModes(state, awaited, (step) => blocks.get(step) !== null || isPlainFunction(step));
  const withdraws = planFailedSends(state, sends).option === 'withdraw: true';
  if (around !== null) {
    checkExpectations(state);
    if (withdraws)
      refuse('publish-result-used', `The code needs the error of ${describe(sends[0].step.call)} before its commit.`);
    for (const { expression } of publications)
      verdict.notes.addAbout(
        describe(expression),
        (calls) =>
          `A message that was sent inside a transaction now follows the commit: ${calls}. A failed send does not roll that transaction back: it is logged, and the message stays in the outbox. Its locks no longer keep the messages of concurrent requests in order.`,
      );
  }
  writeCaptures(state, blocks);
  for (const send of sends) if (isStoredCall(send.step)) writeStoredCall(state, send);
  const events = planEvents(state, modes);
  const routes = events.map(({ route }) => route.name);
  const usual = routes.length === 1 ? routes.join('').replace(/(?:Event)?Route$/, 'Event') : 'events';
  const names = [
    ...(usual.length > LONGEST_NAME || /^events?Event$/.test(usual) ? [] : [usual]),
    'event',
    'storedEvent',
  ];
  const name = freeName(names, new Set([...takenNames(state.host), ...taken]));
  taken.add(name);
  const { style } = edits.set.open(fileOf(start));
  const { type } = code.context.aggregate;
  const fields = [
    ...(site.protection === 'all-writes' ? [] : [`protection: ${quoted(style, site.protection)}`]),
    ...(withdraws ? ['withdraw: true'] : []),
    ...(around === null ? [] : ['inTransaction: true']),
    ...(needsIdInBody(code, state.findings) ? ['idInBody: true'] : []),
    ...(type === null ? [] : [`aggregateType: ${quoted(style, type)}`]),
  ];
  const given = [
    routes.length === 1 ? routes.join('') : `[${routes.join(', ')}]`,
    fields.length === 0 ? [] : `{ ${fields.join(', ')} }`,
  ];
  const [result] = publications.filter(({ isRead }) => isRead && !isJavaScript(fileOf(start)));
  const callee = result === undefined ? 'outboxEvent' : `outboxEvent<${renderResultType(state, result)}>`;
  edits.need(start, 'outboxEvent', 'outbox-event');
  const write = (): void => writeSite(state, site, name, `${callee}(${given.flat().join(', ')})`);
  return { state, events, options: withdraws ? ['withdraw'] : [], write };
}

/** Makes the edits of a site, and declares its event as `call`. */
export function writeSite({ edits }: FormState, site: Site & Placement, name: string, call: string): void {
  const declare = (): void => edits.insertBefore(site.start, [`const ${name} = ${call}`]);
  // Insertions at one offset keep their order, and a statement that is replaced would take this one along.
  const isFirst = site.kind === 'by-hand' && site.around === null;
  if (isFirst) declare();
  site.write(name);
  if (!isFirst) declare();
}

/** Returns the type of what `send` resolves to, where the handler keeps or returns that. */
export function renderResultType({ code }: FormState, { statement, expression }: Publication): string {
  const declared = ts.isVariableStatement(statement)
    ? statement.declarationList.declarations[0]?.type?.getText()
    : undefined;
  const promised = /^Promise<([^]+)>$/.exec(enclosingFunction(statement)?.type?.getText() ?? '')?.[1];
  const written = ts.isReturnStatement(statement) ? promised : declared;
  if (written !== undefined) return written;
  const call = unwrap(expression);
  const functions = calleeFunctions(code, call).filter(isFunctionNode);
  if (functions.length > 0 && !functions.some(returnsValue)) return 'void';
  if (!ts.isCallExpression(call) || !/^[\w$.]+$/.test(call.expression.getText()))
    refuse(
      'publish-result-used',
      `The source does not name the type of ${describe(expression)}, whose result is used.`,
    );
  return `Awaited<ReturnType<typeof ${call.expression.getText()}>>`;
}
