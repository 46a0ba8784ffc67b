/** Refuses a subscriber that neither kind of inbox can take. */
import type { Subscriber } from '../../../core/finding.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { Code } from '../reading/code/code.js';
import { findScopeDecorator, isOneWriteScope } from '../reading/code/scope-syntax.js';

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
  // A scope of one write rolls nothing back, so a claim can stand inside it.
  const isDefault = decorator !== null && isOneWriteScope(decorator);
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
