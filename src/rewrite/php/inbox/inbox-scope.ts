/**
 * Gives a Messenger handler an inbox, by moving its body into a closure:
 *   $this->inbox->handleOnce($message, 'service.name', function () use ($message): void { … });
 * `handleOnce` records the message in the transaction of the work, and skips a duplicate. What the handler publishes is
 * stored by an outbox scope inside that closure. A handler that writes nothing may get a comment that marks it as
 * idempotent instead.
 */
import type { Edit } from '../../../core/edit.js';
import { isStorable, type Finding, type Subscriber } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { isSameSpan } from '../../../core/place.js';
import { fieldOf } from '../../../frontends/php/syntax.js';
import { SEND_EMAIL_MESSAGE } from '../../../ir/php.js';
import { findHookObstacle } from '../../engine/php-hooks.js';
import { PHP_IDEMPOTENT, PHP_RECORD_AFTER, phpEffectText } from '../../engine/questions/subscribers.js';
import { rewriteClientCalls } from '../writing/capture/client-edits.js';
import { blocked, isBlocked, readFunction, toResult, describeDeployment } from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { findFlushAfterInbox } from '../rules/late-flushes.js';
import { answerTo, ask, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { checkGeneratedCode } from '../rules/service.js';
import { planCaptures, wrapRegion } from '../reading/source/closure.js';
import { Imports } from '../reading/source/imports.js';
import { indentAt, insert, quote, startsLine, withComments } from '../reading/source/layout.js';
import { bodyOf, describe, nameOf, parametersOf, spanOf, type Located } from '../reading/source/nodes.js';
import { classAround, declaredClass } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import { toRegion } from '../reading/source/region.js';
import { reachesBus } from '../reading/trace/external-calls.js';
import { messageClass } from '../reading/trace/message-class.js';
import { hasTransactionMiddleware } from '../reading/trace/routing.js';
import { isWrite, levelsOf, type TraceStep } from '../reading/trace/steps.js';
import { traceRegion } from '../reading/trace/traces.js';
import { checkScope, READ_COMMITTED_ARGUMENT, renderScope } from '../transaction-rules/scope-checks.js';
import { checkSignature, consumerName } from './signature.js';

const ONCE = note(
  'task',
  "The work and its inbox record now commit together, and a duplicate skips the work. An error in the work rolls all of its writes back. Run the inbox's migration before the workers restart.",
);
const ALSO_STORED = 'What the handler publishes is stored in the same transaction, and sent after the commit.';

const SNIPPET = `// Inject the generated Inbox.
$this->inbox->handleOnce($message, 'service.name', function () use ($message): void {
    // The work, with its flush.
});`;

/** Moves the body of a message handler into `handleOnce`. */
export function planInboxScope(plan: Plan, subscriber: Subscriber): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, subscriber.span);
  if (handler === null) return blocked(plan, SNIPPET);
  if (code.context.idempotent !== null) return markIdempotent(plan, handler, code.context.idempotent);
  const region = toRegion(handler.file, handler.node, bodyOf(handler.node));
  const steps = region === null ? [] : traceRegion(code, region);
  const writes = subscriber.writes || steps.some(isWrite);
  const publishes = steps.some(({ kind }) => kind === 'publish');
  // Whether Messenger's middleware has a transaction open around the handler already.
  const isAlwaysInTransaction = isUnderMiddleware(plan, handler);
  const lateFlush = isAlwaysInTransaction ? null : findFlushAfterInbox(plan, steps);
  // Without a write, no transaction ties the work to the inbox's record, so the owner decides.
  const isAsked = !writes && (lateFlush === null || answerTo(plan, 'effect') !== undefined);
  if (isAsked && askAboutEffect(plan, region !== null && !publishes) === 'idempotent')
    return isBlocked(plan) ? blocked(plan, SNIPPET) : markIdempotent(plan, handler, 'a second delivery does no harm');
  if (lateFlush !== null) verdict.refuse('transaction-handed-in', lateFlush);
  const message = checkSignature(plan, handler, subscriber);
  if (region === null || message === null) return blocked(plan, SNIPPET);

  const findings = findingsIn(plan, handler, steps);
  for (const obstacle of findings.map(findHookObstacle))
    if (obstacle?.id === 'publish-in-closure') verdict.refuse(obstacle.id, obstacle.message);
  const legacy = findings.filter(({ stage }) => stage === 'legacy');
  const scopePlan: ScopePlan = { ...plan, region, findings: legacy, steps, isAlwaysInTransaction, isSubscriber: true };
  const scope = checkScope(scopePlan, unpairedMessages(scopePlan, findings));
  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  const isolation = scope.isReadCommitted ? READ_COMMITTED_ARGUMENT : '';
  const inbox = {
    open: `${injector.use('Inbox')}->handleOnce(${message}, ${quote(consumerName(plan, subscriber))}, `,
    close: `${isolation})`,
  };
  const outbox = scope.messages.length === 0 ? null : renderScope(scope, injector, imports);
  const captures = planCaptures(region, { takesReference: referenceTakers(code.project), mayReturn: false }, verdict);
  const edits = [
    ...rewriteClientCalls(plan, scope.clientCalls, { name: classAround(handler)?.name, injector, imports }),
    ...injector.edits(imports),
    ...wrapRegion(region, captures, outbox === null ? [inbox] : [inbox, outbox.wrapper]),
    ...(outbox?.edits ?? []),
  ];
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'inbox');
  if (verdict.reasons.length === 0 && outbox !== null) checkGeneratedCode(plan, 'outbox');
  if (isBlocked(plan)) return blocked(plan, SNIPPET);
  const notes = outbox === null ? [ONCE] : [ONCE, ALSO_STORED, ...describeDeployment(plan.code)];
  return toResult(plan, [...imports.edits(), ...edits], [scope], notes);
}

/** Asks whether a handler without a write should be recorded after its work, or is idempotent. Returns the answer. */
function askAboutEffect(plan: Plan, canRecord: boolean): string {
  return ask(plan, ['effect'], {
    text: phpEffectText(plan.subject.name),
    choices: canRecord ? [PHP_RECORD_AFTER, PHP_IDEMPOTENT] : [PHP_IDEMPOTENT],
  });
}

/** Whether each bus that may bring the handler a message runs it in `doctrine_transaction`. */
function isUnderMiddleware({ code }: Plan, handler: Located): boolean {
  const { buses } = code.settings.messenger;
  const named = [...handler.file.text.matchAll(/AsMessageHandler\s*\([^)]*\bbus:\s*['"]([^'"]+)/g)].map(
    ([, name = '']) => name,
  );
  const senders = code.context.analysis.result.findings.flatMap(({ publish }) => {
    const type = declaredClass({ file: handler.file, node: parametersOf(handler.node)[0] ?? handler.node });
    if (publish.messageClasses?.includes(type ?? '') !== true) return [];
    return publish.route.client ?? [...buses.keys()];
  });
  // The best evidence counts: the handler's attribute, else the buses that send its message, else all buses.
  const candidates = [named, senders, [...buses.keys()]].find((each) => each.length > 0) ?? [];
  return candidates.length > 0 && candidates.every((bus) => hasTransactionMiddleware(code, bus));
}

/** The dual writes of the handler, and of the functions that it runs. */
function findingsIn({ code }: Plan, handler: Located, steps: readonly TraceStep[]): readonly Finding[] {
  const levels = steps.filter(({ kind }) => kind === 'publish').flatMap(levelsOf);
  const functions = [handler, ...levels.map(({ frame }) => ({ file: frame.file, node: frame.fn }))];
  return code.context.analysis.result.findings.filter(
    (finding) =>
      isStorable(finding) &&
      functions.some(({ file, node }) => file.path === finding.handler.file && node.end === finding.handler.span.end),
  );
}

/**
 * Returns the classes of the messages that the handler publishes without a write. Such a publish is no dual write
 * today. Beside the inbox's record it becomes one, so it has to be stored too.
 */
function unpairedMessages(plan: ScopePlan, findings: readonly Finding[]): readonly string[] {
  const isKnown = (step: TraceStep): boolean =>
    levelsOf(step).some(({ file, node, frame }) => {
      const isStored = step.transactions.some((each) =>
        /^(?:dualPublish|storeOnly)$/.test(nameOf(each.file, each.node)),
      );
      const span = spanOf({ file, node });
      return (
        isStored ||
        findings.some(
          ({ publish, handler }) =>
            frame.fn.end === handler.span.end && isSameSpan(publish.path[0]?.span ?? publish.span, span),
        )
      );
    });
  return plan.steps
    .filter((step) => step.kind === 'publish' && !isKnown(step))
    .flatMap((step) => {
      const type = reachesBus(plan.code, step) || plan.code.isMail(step) ? messageClass(plan.code, step, 0) : null;
      if (type === SEND_EMAIL_MESSAGE || (type !== null && plan.code.project.findClass(type) !== null)) return type;
      plan.verdict.refuse(
        'publish-on',
        `${describe(step)} would be lost by a crash after the commit, since the redelivery is skipped. Store it in a 'dualPublish' scope first, by hand.`,
      );
      return [];
    });
}

/** Adds the comment by which the gates accept a handler without an inbox. */
function markIdempotent({ verdict }: Plan, { file, node }: Located, reason: string): CodemodResult {
  // `?>` ends PHP even in a line comment.
  const comment = `outboxify-idempotent: ${reason.replace(/\s+/g, ' ').replaceAll('*/', '* /').replaceAll('?>', '? >').trim()}`;
  const edit = insertComment({ file, node }, comment);
  return {
    kind: 'edits',
    edits: [edit],
    followUps: ['The handler still gets every copy of a message.'],
    answers: verdict.answered,
  };
}

/** Puts a comment at the start of a function's body, on its own line if the first statement has one. */
function insertComment({ file, node }: Located, comment: string): Edit {
  const [first] = bodyOf(node);
  if (first !== undefined) {
    const { start } = withComments(file, first);
    if (startsLine(file.text, start)) return insert(file, start, `// ${comment}\n${indentAt(file.text, start)}`);
  }
  return insert(file, (fieldOf(node, 'body')?.start ?? node.start) + 1, ` /* ${comment} */`);
}
