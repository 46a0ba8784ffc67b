/** Reads a subscriber for the inbox codemods, and refuses one that cannot get an inbox. */
import type { Subscriber } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { EditSet } from '../../../../editing/edits.js';
import { outboxLanguage } from '../../../../outbox-code/common/language.js';
import { hasTableCode, missingTableCode } from '../../../../outbox-code/node/table-code.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { consumerOf } from '../../../engine/consumer.js';
import { refuse } from '../../../engine/refusal.js';
import { findMessageType } from '../../reading/calls/message-type.js';
import { Code } from '../../reading/code/code.js';
import { findScopeDecorator, isDefaultScope } from '../../reading/code/scope-syntax.js';
import { findVaryingPart } from '../../subscriber-rules/varying-names.js';
import { callsOf, type LocatedCall } from '../calls.js';
import { readFunction } from './subscriber-code.js';
import type { EditedFunction } from '../transaction/owner.js';

/** A subscriber as the codemods see it, after the guards that all of them share. */
export interface SubscriberCode extends EditedFunction {
  readonly body: ts.Block;
  /** Name that its inbox records carry. */
  readonly consumer: string;
  /** Type of its messages; null if the code does not show it or the service's inbox cannot record it. */
  readonly messageType: string | null;
  /** Every call of the function, those in its closures included. */
  readonly calls: readonly LocatedCall[];
}

/** How a subscriber gets its message, and by what it acknowledges it. */
export interface ExplicitDelivery {
  /** Variable that holds the message. */
  readonly message: string;
  /** Statement that declares it; null: it is a parameter. */
  readonly declaration: ts.Statement | null;
  /** The expression that parses the message, if the code has no variable for it. The rewrite then declares one. */
  readonly inline: ts.Expression | null;
  /** Variables through which the message is acknowledged: the context, the raw message, the channel. */
  readonly handles: ReadonlySet<string>;
}

/** Refuses a subscriber that no form of inbox can take. */
export function guardSubscriber(subscriber: Subscriber, context: CodemodContext, isClaim = false): void {
  const { file, name, line } = subscriber;
  const at = `${file}:${line}`;
  if (subscriber.idempotent !== undefined) refuse('already-there', `'${name}' (${at}) is marked as idempotent.`);
  if (subscriber.inbox) refuse('already-there', `'${name}' (${at}) goes through the inbox already.`);
  const { onlyJob, inboxJobs } = subscriber;
  if (onlyJob !== undefined && inboxJobs?.includes(onlyJob) === true)
    refuse('already-there', `'${name}' (${at}) has an inbox for '${onlyJob}' already.`);
  if (onlyJob === undefined && inboxJobs !== undefined && !isClaim && context.idempotent === null)
    refuse(
      'subscriber-shape',
      `'${name}' (${at}) has an inbox in a branch, so no transaction can go around all of it. Name each other branch as '${name}#<job>', or undo that inbox first.`,
    );
  const [unguarded] = subscriber.unguardedWrites ?? [];
  if (unguarded !== undefined)
    refuse(
      'write-outside-inbox',
      `'${name}' (${at}) asks the inbox, but its write at ${unguarded.file}:${unguarded.line} is not guarded by the answer in the same transaction. Move it there by hand.`,
    );
  const fn = new Code(context).functionAt(subscriber.span);
  const decorator = fn === null ? null : findScopeDecorator(fn);
  // A default scope rolls nothing back, so a claim can stand inside it.
  const isDefault = decorator !== null && isDefaultScope(decorator);
  if (decorator !== null && context.idempotent === null && !(isClaim && isDefault))
    refuse(
      'subscriber-shape',
      `'${name}' (${at}) has a decorator of the outbox, and the inbox has to be around that scope. Move the body and that decorator to a method that it calls.`,
    );
  const { root } = context.service;
  if (root !== '.' && !file.startsWith(`${root}/`))
    refuse(
      'subscriber-shape',
      `'${name}' (${at}) belongs to no service, so the source does not show whose database and inbox it would use. Ask the inbox in the functions of the services that it calls, by hand.`,
    );
}

/**
 * Finds the subscriber's function in the source. Refuses unless it writes and is async, and its service has an inbox.
 */
export function readSubscriber(subscriber: Subscriber, context: CodemodContext): SubscriberCode {
  const { file, name, line } = subscriber;
  const at = `${file}:${line}`;
  guardSubscriber(subscriber, context);
  if (!subscriber.writes)
    refuse(
      'no-write',
      `No write to the database is found in '${name}' (${at}), so an inbox record would have nothing to commit with. If a second delivery does harm, make its effect idempotent by hand.`,
    );
  if (
    !hasTableCode(context.workspace, context.service, 'inbox') ||
    outboxLanguage(context.workspace, context.service) !== 'ts'
  ) {
    refuse(
      'no-inbox',
      context.advise('inbox', `${missingTableCode(context.service, 'inbox')}: there is no inbox to ask.`),
    );
  }
  const edits = new EditSet(context.workspace);
  const fn = readFunction(edits, subscriber, context);
  const { body } = fn;
  if (body === undefined || !ts.isBlock(body))
    refuse(
      'subscriber-shape',
      `'${name}' (${at}) is one expression. Give it a body in braces, and await the work in it.`,
    );
  const consumer = consumerOf(subscriber, context);
  if (consumer === null || findVaryingPart(new Code(context), fn) !== null)
    refuse(
      'subscriber-shape',
      `'${name}' (${at}) may share its name in the inbox with another subscription. Give each subscription a function of its own.`,
    );
  const [messageType, calls] = [findMessageType(subscriber, fn, context), callsOf([body], context)];
  return { kind: 'subscriber', edits, file, name, fn, findings: [], context, body, consumer, messageType, calls };
}
