import { BrokerFault, reasonOf } from './publisher.js';

type Fields = Readonly<Record<string, unknown>>;

const connectionWords =
  /\bE(?:CONN|PIPE|TIMEDOUT|NOTFOUND|HOST|NET|AI_)|connect|closed|channel ended|socket|timed? ?out|unavailable|fetch failed|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|max retries per request|offline|\b57P0[1-3]\b/i;

/** Besides 5xx, the HTTP statuses after which the same message can pass later. */
const transientStatuses: readonly number[] = [401, 407, 408, 425, 429];

const maxCauses = 5;

/** Returns a `BrokerFault` for an outage, and a plain error if the message is at fault. An HTTP status counts before the wording. */
export function toCallFault(error: unknown): Error {
  const chain: unknown[] = [error];
  // The loop also visits the causes that it adds.
  for (const each of chain) {
    const { cause } = fieldsOf(each);
    if (cause !== undefined && cause !== null && chain.length <= maxCauses) chain.push(cause);
  }
  const reason = Array.from(new Set(chain.map(reasonOf))).join(': ');
  const status = chain.map(statusOf).find((each) => each !== undefined);
  const isOutage =
    status === undefined
      ? connectionWords.test([reason, ...chain.map((each) => String(fieldsOf(each)['code']))].join(' '))
      : status >= 500 || transientStatuses.includes(status);
  return isOutage ? new BrokerFault(reason) : new Error(reason);
}

/** Svix has the status in `code`, and Inngest only in its message. */
function statusOf(error: unknown): number | undefined {
  const { status, statusCode, code, response, $metadata: metadata } = fieldsOf(error);
  return [
    status,
    statusCode,
    fieldsOf(response)['status'],
    fieldsOf(response)['statusCode'],
    fieldsOf(metadata)['httpStatusCode'],
    code,
    Number(/^Inngest API Error: (\d{3})/.exec(reasonOf(error))?.[1]),
  ].find((each): each is number => typeof each === 'number' && each >= 400 && each < 600);
}

function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}
