import type { CodemodResult } from '../../core/outcome.js';
import { hasScope, upgradeCommand } from '../../templates/delivery.js';
import { findCodeFile } from '../../templates/language.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings } from '../codemod.js';
import { guarded } from '../refusal.js';
import { Code } from '../scope/code.js';
import { checkThrows, placeExternalCalls } from '../scope/effect-rules.js';
import { renderOptions } from '../scope/options.js';
import type { PlanState } from '../scope/plan-state.js';
import { capturePublishes } from '../scope/publish-rules.js';
import { enlistQueries } from '../scope/query-rules.js';
import { planEvents } from '../scope/routes.js';
import { ScopeEdits } from '../scope/scope-edits.js';
import { checkService } from '../scope/service-rules.js';
import { renderSnippet } from '../scope/snippet.js';
import { findSpan } from '../scope/span.js';
import { fileOf } from '../scope/trace.js';
import { Tracer } from '../scope/tracer.js';
import { Verdict } from '../scope/verdict.js';
import { checkMovable, wrapSpan } from '../scope/wrap.js';

/** Puts a `withOutbox` scope around the writes and publishes, enlists the queries and captures the messages. */
export const dualPublishScope = {
  id: 'dual-publish-scope',
  title: 'Capture the messages at run time, in one transaction with the writes',
  plan: (findings, context) => guarded(() => plan(findings, context)),
} as const satisfies HandlerCodemod;

const ALL_OR_NOTHING =
  'The writes and their events now commit together. An error between the first write and the last publish rolls all of them back, and messages are sent only after the commit.';

function plan(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const verdict = new Verdict(context.answers);
  const code = new Code(context);
  const blocked = (): CodemodResult => {
    const { reasons, questions } = verdict;
    return {
      kind: 'blocked',
      reasons,
      questions,
      snippet: reasons.length > 0 ? renderSnippet(findings, context) : null,
    };
  };
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const span = fn === null ? null : findSpan(code, fn, findings);
  if (span === null) {
    verdict.refuse(
      'publish-not-found',
      `The write and the publish of '${handler.name}' (${handler.file}:${handler.line}) are not statements of one function body. Put them into one async function.`,
    );
    return blocked();
  }
  checkMovable(span, verdict);
  const root = { parent: null, site: null, kind: 'root', fn: span.fn, statements: span.statements } as const;
  const steps = new Tracer(code, findings, verdict).trace(root);
  const state: PlanState = { code, findings, span, steps, verdict, edits: new ScopeEdits(code, verdict) };
  const { modes, deferred } = capturePublishes(state);
  placeExternalCalls(state, deferred);
  const needsSavepoints = enlistQueries(state);
  checkThrows(state);
  checkService(state);
  const events = planEvents(state, modes);
  state.edits.needFunction(span.fn, 'withOutbox');
  state.edits.loadForLibraries(span.fn, steps);
  for (const { route } of events) state.edits.need(span.fn, route.name, `routes/${route.stem}`);
  if (verdict.reasons.length === 0) checkOutbox(context, verdict);
  if (verdict.reasons.length > 0 || verdict.questions.length > 0) return blocked();
  const { workspace, service } = context;
  if (findCodeFile(workspace, service, 'relay/relay') !== null && events.some(({ file }) => file !== null))
    verdict.notes.add("Run 'outboxify relay --write' to add the new route to the relay's whitelist.");
  const { set } = state.edits;
  wrapSpan(set, span, renderOptions(events, needsSavepoints, set.open(fileOf(span.fn)).style));
  return {
    kind: 'edits',
    edits: state.edits.finish(),
    newFiles: [...events.flatMap(({ file }) => file ?? []), ...state.edits.supportFiles()],
    followUps: [ALL_OR_NOTHING, ...verdict.notes],
    answers: verdict.answered,
  };
}

function checkOutbox({ workspace, service }: CodemodContext, verdict: Verdict): void {
  if (hasScope(workspace, service)) return;
  if (findCodeFile(workspace, service, 'store') === null)
    verdict.refuse(
      'no-outbox',
      `'${service.outbox}' has no outbox to store the event in. Run 'outboxify migration outbox --write'.`,
    );
  else
    verdict.refuse(
      'no-delivery-column',
      `This rewrite stores each message's destination with it, in the column 'delivery', which the outbox of '${service.name}' lacks. Run '${upgradeCommand(service)}'.`,
    );
}
