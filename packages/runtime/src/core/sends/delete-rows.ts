// The one place that decides to delete a committed row. That takes an error which reaches the application's code: if the
// error is only logged, the code goes on as if the message had been sent, so the row stays for recovery.
import type { OutboxRow } from '../../store/shared/types.js';

/** What is needed of a scope's message. */
interface Message {
  readonly rows: readonly OutboxRow[];
  readonly isBlock?: boolean;
  readonly frame: { readonly options: { readonly withdraw?: boolean; readonly recover?: boolean } };
}

/** Where the error of a failed send goes. */
export type Recipient =
  /** The handler gets it, from its publish or from the scope. */
  | 'handler'
  /** The same, and the original code would not have called the client, so the scope's options do not matter. */
  | 'handler-before-send'
  /** The application's own publishing function has caught it. */
  | 'publisher'
  | 'log';

/** Deletes the rows of messages that must not follow their error. `remove` never rejects. */
export async function withdraw(
  messages: readonly Message[],
  recipient: Recipient,
  remove: (rows: readonly OutboxRow[]) => Promise<void> | undefined,
): Promise<void> {
  if (recipient === 'log') return;
  const hasOneOutcome = ({ frame: { options } }: Message): boolean =>
    recipient === 'handler-before-send' || options.withdraw === true || options.recover === true;
  const rows = messages.filter(hasOneOutcome).flatMap((each) => each.rows);
  if (rows.length > 0) await remove(rows);
}

/**
 * Follows a send whose caller got a placeholder. When its client fails inside a publishing function, it is not yet known
 * whether that function catches the error or passes it on.
 */
export class DelayedSend {
  private hasFailed = false;
  private hasResolved = false;
  private readonly message: Message;
  private readonly onError: (recipient: Recipient) => Promise<void>;

  constructor(message: Message, onError: (recipient: Recipient) => Promise<void>) {
    this.message = message;
    this.onError = onError;
  }

  /** Called for an error that recovery does not take over. */
  noteFailure(): Promise<void> | undefined {
    // A client's own call reports such an error only to code that waits for it, as with `waitForConfirms`.
    if (this.message.isBlock !== true) return this.onError('handler');
    this.hasFailed = true;
    return this.settle();
  }

  /** Called when the send has returned without an error. */
  noteReturn(): Promise<void> | undefined {
    this.hasResolved = true;
    return this.settle();
  }

  private settle(): Promise<void> | undefined {
    return this.hasFailed && this.hasResolved ? this.onError('publisher') : undefined;
  }
}
