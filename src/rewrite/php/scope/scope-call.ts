/** Writes the call around a scope's closure, such as `$this->outbox->scope()->dualPublish([A::class], `. */
import type { Protection } from '../../../core/outcome.js';
import type { ScopeMethod } from '../writing/capture/scope.js';
import type { Wrapper } from '../reading/source/closure.js';
import type { Imports } from '../reading/source/imports.js';
import type { SendOutcome } from '../rules/failed-sends.js';

export interface ScopeOptions {
  readonly messages: readonly string[];
  /** Whether the messages are stored together, and sent when the scope ends. */
  readonly isTogether: boolean;
  /** The classes of the messages that precede their write, and wait for it. */
  readonly afterFlush: readonly string[];
  /** Whether those are all of its messages. */
  readonly isAllAhead: boolean;
  /** The classes of the messages that precede their write and are sent there, without a row. */
  readonly beforeFlush: readonly string[];
  /** Whether a transaction may be open when the scope begins. */
  readonly isInTransaction: boolean;
  /** Whether the default of `scope()` is right: no transaction but that of a bus is known, and messages may wait. */
  readonly followsBus: boolean;
  /** Undefined if the scope sends nothing that it stores. */
  readonly outcome: SendOutcome | undefined;
  /** False if no commit can go before some barrier, so that the scope holds no write. */
  readonly holds: boolean;
}

interface ScopeCall extends ScopeOptions {
  readonly protection: Protection;
  readonly flush: 'next' | 'last' | undefined;
  readonly method: ScopeMethod;
}

export function renderScopeCall(scope: ScopeCall, outbox: string, imports: Imports): Wrapper {
  const { isInTransaction, outcome } = scope;
  const listOf = (names: readonly string[]): string =>
    `[${names.map((name) => `${imports.nameFor(name)}::class`).join(', ')}]`;
  const withdraws = outcome?.option === 'withdraw';
  const options: string[] = [];
  if (scope.isTogether) options.push('together: true');
  if (scope.flush !== undefined) options.push(`flush: '${scope.flush}'`);
  if (scope.afterFlush.length > 0 && scope.flush !== 'next')
    options.push(`afterFlush: ${scope.isAllAhead ? 'true' : listOf(scope.afterFlush)}`);
  if (scope.beforeFlush.length > 0) options.push(`beforeFlush: ${listOf(scope.beforeFlush)}`);
  if (withdraws ? isInTransaction : !scope.followsBus) options.push(`inTransaction: ${isInTransaction}`);
  if (withdraws) options.push('withdraw: true');
  if (!scope.holds) options.push('hold: false');
  if (scope.protection !== 'all-writes') options.push(`protection: '${scope.protection}'`);
  const call = scope.messages.length === 0 ? 'transactional(' : `${scope.method}(${listOf(scope.messages)}, `;
  return { open: `${outbox}->scope(${options.join(', ')})->${call}`, close: ')' };
}
