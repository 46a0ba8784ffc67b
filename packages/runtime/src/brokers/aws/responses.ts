// Interprets AWS responses for the relay's publishers: a message was confirmed, was rejected, or met an outage.

import { BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Answer } from '../shared/request-batches.js';
import { notOfMessage } from './batch-entry.js';

/** What a request to SNS, SQS or EventBridge may hold. */
export const batchLimits = { count: 10, bytes: 250_000 };

/** Returns request options with a timeout. */
export function inTime(): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.timeout(4_500) };
}

/** Converts the error of a whole request: a plain error if a message caused it, and otherwise a `BrokerFault`. */
export function toAwsFault(error: unknown): Error {
  const { name, $fault: fault } = error as { name?: string; $fault?: unknown };
  const reason = `${name ?? 'Error'}: ${reasonOf(error)}`;
  return fault === 'client' && !notOfMessage.test(name ?? '') ? new Error(reason) : new BrokerFault(reason);
}

/** Returns the fault for the error code of one entry, or null without a code. Null alone does not confirm the entry. */
export function toAnswer(code: string | undefined, reason: string | undefined): Answer {
  if (code === undefined) return null;
  const text = `${code}: ${reason ?? ''}`;
  return notOfMessage.test(code) ? new BrokerFault(text) : new Error(text);
}

/** The response of SNS or SQS to a batch. */
export interface BatchResponse {
  readonly Successful?: readonly { readonly Id?: string | undefined }[] | undefined;
  readonly Failed?:
    | readonly {
        readonly Id?: string | undefined;
        readonly Code?: string | undefined;
        readonly Message?: string | undefined;
      }[]
    | undefined;
}

/** Returns the result of one entry. It is confirmed only if `Successful` lists it. */
export function toBatchAnswer(id: string, response: BatchResponse): Answer {
  const failure = response.Failed?.find(({ Id }) => Id === id);
  if (failure === undefined && response.Successful?.some(({ Id }) => Id === id) === true) return null;
  return toAnswer(failure?.Code, failure?.Message) ?? toUnconfirmedFault();
}

/** The result of an entry that the response neither confirms nor rejects. */
export function toUnconfirmedFault(): BrokerFault {
  return new BrokerFault('AWS did not confirm this message');
}
