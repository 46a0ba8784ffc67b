/**
 * Adds the inbox check, `isFirstDelivery(manager, message, consumer)`, to a subscriber in the explicit form, which
 * spells its transaction out. An ambient transaction is that of `@Transactional()`, whose manager is not passed as an
 * argument.
 */
import type { Subscriber } from '../../../../core/finding.js';
import { shellWord } from '../../../../core/invocation.js';
import type { CodemodResult } from '../../../../core/outcome.js';
import { isWithin } from '../../../../core/place.js';
import { enclosingFunction } from '../../../../editing/ast.js';
import { finishEdits } from '../../../../editing/imports.js';
import { indentAt } from '../../../../editing/style.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { Code } from '../../reading/code/code.js';
import { methodOf } from '../../reading/code/method-name.js';
import { describe, rangeOf } from '../../reading/code/steps.js';
import { callSite } from '../calls.js';
import { importGenerated } from './subscriber-code.js';
import { judgeJoinedTransaction, traceNodes, enforce } from '../judge.js';
import { changesIn } from './changes.js';
import { ambientDecorator, guardPlainOptions, type AmbientDecorator } from '../transaction/ambient-decorator.js';
import { findAmbientManager } from '../transaction/owner.js';
import { guardSkipped } from './acknowledgements.js';
import { guardText } from './inbox-guard.js';
import { joinCallbackTransaction, joinRunnerTransaction } from './inbox-join.js';
import { wrapWork } from './inbox-wrap.js';
import { readSubscriber, type ExplicitDelivery, type SubscriberCode } from './subscriber.js';
import { findWork } from './work.js';

/** Plans the inbox of a subscriber: joins the transaction that does its work, or wraps the work in one. */
export function planSubscriber(
  subscriber: Subscriber,
  context: CodemodContext,
  readDelivery: (code: SubscriberCode) => ExplicitDelivery,
): CodemodResult {
  const code = readSubscriber(subscriber, context);
  const delivery = readDelivery(code);
  guardPublishes(code);
  const followUps = placeInboxCheck(code, delivery);
  guardNoState(code);
  importGenerated(code, 'isFirstDelivery', 'inbox.ts');
  return { kind: 'edits', edits: finishEdits(code.edits), followUps };
}

/** Writes the inbox check into the subscriber's transaction, or into a new one. Returns the notes for the user. */
function placeInboxCheck(code: SubscriberCode, delivery: ExplicitDelivery): readonly string[] {
  const ambient = ambientDecorator(code);
  if (ambient !== null) return joinAmbientTransaction(code, delivery, ambient);
  const openers = code.calls.filter(
    ({ call, node }) => call.effects.transaction && enclosingFunction(node) === code.fn,
  );
  const [opener] = openers;
  if (opener === undefined) return wrapWork(code, delivery, findWork(code, delivery));
  if (delivery.inline !== null)
    refuse(
      'message-part',
      `${describe(delivery.inline)} is read in the middle of the work. Put it into a constant before.`,
    );
  if (opener.call.callee.kind === 'project') {
    const helper = opener.call.callee.functions[0]?.name ?? 'the function';
    const isAnnounced = opener.call.effects.publish
      ? '; in a transaction around it, what it publishes would be announced before the commit'
      : '';
    refuse(
      'helper-own-transaction',
      `${describe(opener.node)} opens a transaction of its own, which the subscriber's inbox record would not be part of${isAnnounced}. Ask the inbox in that transaction, by hand: hand '${delivery.message}' down to '${helper}', await 'isFirstDelivery' as the first statement of the transaction, with the consumer '${code.consumer}', and store and publish nothing for a duplicate. Move the subscriber's other writes behind it as well, into that transaction: every duplicate would repeat them.`,
    );
  }
  const methods = openers.map(({ node }) => methodOf(node));
  if (methods.join() === 'transaction') joinCallbackTransaction(code, delivery, opener.node);
  else if (methods.every((name) => /^(?:start|commit|rollback)Transaction$/.test(name)))
    joinRunnerTransaction(code, delivery);
  else
    refuse(
      'transaction-shape',
      `${describe(opener.node.expression)} is not the one transaction of TypeORM that holds all of the work.`,
    );
  return [];
}

/**
 * Refuses a publish whose event is not stored. If a crash prevented it, the inbox would skip the redelivery that
 * repeats it today.
 */
function guardPublishes({ name, fn, calls, context }: SubscriberCode): void {
  const own = context.analysis.result.findings.filter(({ handler }) => isWithin(handler.span, rangeOf(fn)));
  const stored = own.filter(({ stage }) => stage !== 'legacy').map(callSite);
  // A call may also stand around the publish: `lastValueFrom(this.client.emit(…))`.
  const other = calls.find(
    ({ call: { effects, span } }) =>
      effects.publish && !effects.transaction && !stored.some((at) => at >= span.start && at < span.end),
  );
  if (other === undefined) return;
  const legacy = own.find(({ stage }) => stage === 'legacy')?.handler.name;
  const advice =
    legacy === undefined
      ? `Write and publish in '${name}' itself, and rewrite it to dual-publish first.`
      : `Run 'outboxify rewrite ${shellWord(legacy)} --to dual-publish' first.`;
  refuse(
    'publish-on',
    `${describe(other.node)} also publishes. With the inbox, a redelivery would no longer repeat that publish when a crash prevents it. ${advice}`,
  );
}

/**
 * Refuses a subscriber that changes a field of its service. This form puts all but the acknowledgement into the
 * transaction, so it would clear a cache before the commit. Counters do no harm.
 */
function guardNoState({ fn, context }: SubscriberCode): void {
  const change = changesIn(new Code(context), fn).find(
    ({ node, path }) => path[0] === 'this' && !/metric|\bcount|Count/.test(node.getText()),
  );
  if (change !== undefined)
    refuse(
      'subscriber-shape',
      `${describe(change.node)} changes what the service keeps in memory, which neither commits with the inbox record nor is taken back with it. Set 'form' of the service in outboxify.json to 'captured'.`,
    );
}

/**
 * Puts the check before the first statement of the work. `@Transactional()` of typeorm-transactional makes every
 * repository take part, so no query is edited. Returns the notes for the user.
 */
function joinAmbientTransaction(
  code: SubscriberCode,
  delivery: ExplicitDelivery,
  ambient: AmbientDecorator,
): readonly string[] {
  if (ambient.library === '@nestjs-cls/transactional')
    refuse(
      'transaction-shape',
      `${describe(ambient.decorator)} of @nestjs-cls/transactional only holds what goes through its TransactionHost; the source does not show that all of the work does. Ask the inbox by hand: 'isFirstDelivery(this.txHost.tx, …)'.`,
    );
  guardPlainOptions(ambient);
  const { edits, file, body } = code;
  guardSkipped(code, delivery, body.statements, { returns: true });
  const { list, first } = findWork(code, delivery);
  if (list !== body)
    refuse(
      'subscriber-shape',
      `${describe(first)} is in a 'try' inside the transaction of '@Transactional()'. After a failed statement PostgreSQL refuses all others, and the commit with them. Let the error pass.`,
    );
  const traced = traceNodes(code, body.statements);
  // A publish waits in a callback for the commit, and a decorated helper joins the transaction.
  enforce(traced.verdict, ['write-in-closure', 'helper-decorated', 'transaction-shape']);
  judgeJoinedTransaction(code, traced.steps, null);
  const { expression: manager, followUps } = findAmbientManager(code, [body]);
  const { text, style } = edits.open(file);
  const indent = indentAt(text, first.getStart());
  const guard = guardText(code, delivery, { indent, manager, exit: [`return${style.semicolon}`] });
  edits.insert(file, first.getStart(), `${guard.slice(indent.length)}${style.eol}${style.eol}${indent}`);
  return followUps;
}
