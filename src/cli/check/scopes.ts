import {
  callInHold,
  eventMisused,
  protectionNotSure,
  protectionUntrue,
  unsafeScope,
  type CodeRule,
} from '../../check/code-rules.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { describeRedo, type ScopeFault } from '../../rewrite/engine/scope-faults.js';
import { findScopeFaults } from '../../rewrite/recheck.js';

interface Wording {
  readonly rule: CodeRule;
  readonly message: string;
  readonly fix: string;
}

const ACCEPT = "'outboxify check --update-baseline' accepts it.";

/** Reports the patches that later edits have made wrong, each at the call or the write that does so. */
export async function findScopeProblems(input: RewriteInput): Promise<readonly KeyedProblem[]> {
  return (await findScopeFaults(input)).map((fault) => {
    const { handler, cause, culprit } = fault;
    const { rule, message, fix } = describeFault(fault);
    // A code host knows a problem by its key, so neither the wording nor the line number is part of that.
    const code = input.workspace.read(culprit.file)?.split('\n')[culprit.line - 1]?.trim() ?? '';
    return {
      rule: rule.id,
      severity: rule.severity,
      subject: 'code',
      object: culprit.file,
      file: culprit.file,
      line: culprit.line,
      message,
      fix: `${fix} ${ACCEPT}`.trim(),
      key: [handler.file, handler.name, cause, code].join('#'),
      handler: handler.name,
    };
  });
}

function describeFault(fault: ScopeFault): Wording {
  const { cause, handler, stated = 'all-writes', fix = '' } = fault;
  const call = fault.problem ?? fault.culprit.description;
  const name = `'${handler.name}' (${handler.file}:${handler.line})`;
  const claim = `${name} states the protection ${stated}, but`;
  const loss = 'A crash there loses the event.';
  const orConditional = isPhp(handler.file) ? '' : ", or 'conditional' if only some runs get there";
  const stateGap = `Or give the scope the option protection: 'gap'${orConditional}.`;
  const harmless = isPhp(handler.file) ? '' : ' If it tells nobody of the write, wrap it in harmless(() => …).';
  switch (cause) {
    case 'early-commit':
      return {
        rule: protectionUntrue,
        message: `${claim} its write has to commit at ${call}, before the event is stored. ${loss}`,
        fix: `Move the call before the write or after the scope.${harmless} ${stateGap}`,
      };
    case 'weak-spot':
      return {
        rule: protectionUntrue,
        message: `${claim} its event does not always commit with its write. ${call}`,
        fix: 'Undo the rewrite and run it again.',
      };
    case 'second-connection':
      return {
        rule: unsafeScope,
        message: `${name} stores the message of ${call} beside the open transaction of its write, on a second connection. That can exhaust the pool, and the message outlives a rollback.`,
        fix: 'Undo the rewrite and run it again.',
      };
    case 'further-write':
      return {
        rule: protectionUntrue,
        message: `${claim} ${call} is one of several writes that commit separately. A crash can leave the earlier ones without the event.`,
        fix: "Put the writes in one transaction inside the scope, or give the scope the option protection: 'last-write'.",
      };
    case 'write-outside':
      return {
        rule: protectionUntrue,
        message: `${claim} its last write, ${call}, commits outside the scope. A crash after it loses the event.`,
        fix: `Move the write into the scope. ${stateGap}`,
      };
    case 'unjoined-write':
      return {
        rule: protectionUntrue,
        message: `${claim} its last write is not on the joined pool, so a crash after it loses the event. ${call}`,
        fix: `Write through the client that is passed to joinPool. ${stateGap}`,
      };
    case 'unknown-client':
      return {
        rule: protectionNotSure,
        message: `${claim} its last write may not be on the joined pool. ${call}`,
        fix: "Write through the client that is passed to joinPool, or see whether 'outboxify status --db' shows the scope's writes.",
      };
    case 'call-in-hold': {
      const commit = isPhp(handler.file) ? '$this->outbox->commitSoFar()' : 'await commitSoFar()';
      const late = isPhp(handler.file)
        ? ''
        : " If nothing awaits it, afterCommit(() => …, 'unawaited') keeps the protection.";
      return {
        rule: callInHold,
        message: `${call} runs while ${name} holds its write uncommitted. Whoever learns of the write from it may not find the row.`,
        fix: `Move the call after the scope, or put '${commit}' before it.${late}${harmless}`,
      };
    }
    case 'stored-ahead':
      return {
        rule: unsafeScope,
        message: `${name} stores the message of ${call} before its write. After a crash, recovery would send it although that write never happened.`,
        fix: 'Undo the rewrite and run it again, or move the publish behind the write.',
      };
    case 'shared-limiter':
      return {
        rule: unsafeScope,
        message: `${name} enters the limiter ${call} inside its scope, where that may then run the work of other requests.`,
        fix: 'Undo the rewrite and run it again, which wraps the limiter in outsideScope.',
      };
    case 'awaited-job':
      return {
        rule: unsafeScope,
        message: `${call} may wait for a message of ${name} inside a transaction, but that message is sent only after the commit.`,
        fix: 'Move the wait behind the transaction, or undo the rewrite.',
      };
    case 'moved-send':
      return { rule: unsafeScope, message: `In ${name}, ${call}`, fix };
    case 'unrelated-write':
      return {
        rule: unsafeScope,
        message: `${name} lets ${call} wait for a write that it does not seem to be about. If that write fails, the message is dropped.`,
        fix: 'Undo the rewrite and run it again, or move the publish behind its write.',
      };
    case 'later-callback':
      return {
        rule: protectionUntrue,
        message: `${claim} ${call} is in a callback that may run after the write has committed. ${loss}`,
        fix: 'Undo the rewrite, publish outside the callback, and run it again.',
      };
    case 'observed-flush':
      return {
        rule: unsafeScope,
        message: `${name} flushes inside a transaction, so ${call} runs before the commit. Others may not find the write, and an error there undoes it.`,
        fix: 'Undo the rewrite, and run it again, which writes a scope.',
      };
    case 'unfit-patch':
      return {
        rule: unsafeScope,
        message: `The patch of ${name} has to be redone. ${call}`,
        fix: describeRedo(handler),
      };
    case 'early-insert':
      return {
        rule: eventMisused,
        message: `In ${name}, ${call}. But with 'insertsAtCommit', the row is inserted only at the commit.`,
        fix: "Read the row after the commit, and call 'store' outside the savepoint. Or set insertsAtCommit: false in the outbox's 'runtime-settings'.",
      };
    case 'call-in-transaction':
      return { rule: callInHold, message: `In '${handler.name}': ${call}`, fix };
    case 'store-outside':
    case 'no-transaction':
      return { rule: protectionUntrue, message: `In '${handler.name}': ${call}`, fix };
    case 'other-dispatch':
    case 'id-lost':
    case 'misused-event':
      return { rule: eventMisused, message: `In '${handler.name}': ${call}`, fix };
    case 'unknown-wait':
      return {
        rule: protectionNotSure,
        message: `${claim} waits for ${call} before the event is stored. If that call leaves the process, the write commits without its event.`,
        fix: `Move the call before the write or after the scope.${harmless}`,
      };
    case 'not-planned':
      return {
        rule: protectionNotSure,
        message: `The scope of ${name} was not checked. ${call}`,
        fix: 'Review what runs between its last write and its publish.',
      };
  }
}
