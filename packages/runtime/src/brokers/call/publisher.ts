import type { CapturedRoute, FindDependency } from '../../message/delivery.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { isObject } from '../../message/snapshot.js';
import { toFault } from '../classify-error.js';
import type { StoredCallOptions } from '../shared/bus.js';
import { toCallFault } from '../shared/client-errors.js';
import { wasSentByService } from '../shared/deduplication-ids.js';
import { BrokerDown, BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { optionsOf, valueOf } from '../shared/stored-message.js';
import { unpackArguments } from './arguments.js';
import { withDates } from './dates.js';
import { checkUnstoredJob, isPgBossSend, withLateKey } from './pg-boss.js';
import { RunningCall, storedCalls } from './running-call.js';

/**
 * Replays a captured call on the client that the route's `findClient` returns. A message counts as sent when that call has
 * resolved, or has called back.
 */
export class CallPublisher implements Publisher {
  private readonly find: FindDependency;

  constructor(find: (token: Parameters<FindDependency>[0]) => unknown) {
    this.find = find as FindDependency;
  }

  brokerOf(): null {
    return null;
  }

  publish(): Promise<void> {
    return Promise.reject(new Error('only captured messages are sent by a call'));
  }

  brokerOfCaptured({ transport, findClient, destinations }: CapturedRoute): string | null {
    if (transport !== 'call') return null;
    if (findClient === undefined)
      throw new Error("the route has no 'findClient': set it to a function that returns the object to call.");
    if (destinations.some((each) => each.includes('*')))
      throw new Error("a destination with '*' would let a row choose the method: list each one.");
    // A relay in its own process creates a provider only if it is asked for before the start.
    if (findClient.length > 0) findClient(this.find);
    return `call:${destinations.join()}`;
  }

  async publishCaptured(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination } = message.delivery;
    const { args, bodyAt, hasCallback, dates, storedCall } = optionsOf(message.delivery);
    // No inbox can catch what a second run removes, replaces or writes.
    if (isObject(storedCall) && wasSentByService(message)) return;
    const client = await this.clientOf(route);
    const name = destination.slice(destination.lastIndexOf('.') + 1);
    const method: unknown = Reflect.get(client, name);
    if (typeof method !== 'function') throw new TypeError(`the client has no method for '${destination}'`);
    if (isObject(storedCall))
      return repeatStoredCall(message, storedCall, (given) => Reflect.apply(method, client, given));
    if (!Array.isArray(args)) throw new TypeError("its delivery has no list of 'args'");
    const given = args.map((each: unknown, at) => (at === bodyAt ? withDates(valueOf(message), dates) : each));
    try {
      if (hasCallback === true) await untilCallback((done) => Reflect.apply(method, client, [...given, done]));
      else if (!isPgBossSend(client, name)) await Reflect.apply(method, client, given);
      else if ((await Reflect.apply(method, client, withLateKey(name, given, message))) === null)
        await checkUnstoredJob(client, given, message);
    } catch (error) {
      throw toCallFault(error);
    }
  }

  /** The client belongs to the service, which connects and closes it. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private async clientOf({ type, findClient }: CapturedRoute): Promise<object> {
    try {
      const client: unknown = await findClient?.(this.find);
      if (Object(client) !== client) throw new Error(`it returned ${String(client)}`);
      return client as object;
    } catch (error) {
      throw new BrokerFault(
        `'findClient' of the route '${type}' failed: ${reasonOf(error)}. If the service connects this client when it starts, do the same there.`,
      );
    }
  }
}

async function repeatStoredCall(
  message: CapturedOutboxMessage,
  options: StoredCallOptions,
  call: (args: unknown[]) => unknown,
): Promise<void> {
  const args = unpackArguments(Reflect.get(Object(valueOf(message)) as object, 'args'));
  const running = new RunningCall(message.id, options);
  const { inRequest = (work: () => unknown): unknown => work() } = storedCalls;
  // The outcome has the error.
  await running.run(() => inRequest(() => call(args))).catch((): undefined => undefined);
  const outcome = await running.findOutcome();
  if (outcome.kind === 'sent') return;
  if (outcome.error === undefined) throw new BrokerFault('the function has returned without sending its message');
  const fault = toFault(undefined, outcome.error);
  // An error of the function's other work counts as an attempt, unless a server is certainly down.
  const mayWait = outcome.kind === 'unsent' || options.onlyUsesBroker === true || fault instanceof BrokerDown;
  throw mayWait ? fault : new Error(fault.message);
}

function untilCallback(call: (done: (error: unknown) => void) => unknown): Promise<void> {
  return new Promise<void>((resolve, reject) => {
    call((error) =>
      error === null || error === undefined
        ? resolve()
        : reject(Object.assign(new Error(reasonOf(error)), { cause: error })),
    );
  });
}
