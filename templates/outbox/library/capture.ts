import type { Bus, ClientCall } from './brokers/shared/bus.js';
import { fromService } from './service-scope.js';

// The buses of earlier releases take their types from this file.
export type { Bus, CapturedCall, CapturedMessage, ClientCall, LateCall } from './brokers/shared/bus.js';

/** Hands the message of one call to the calling service's scope. Outside a scope it returns the client. */
export function capture<Client>(bus: Bus, client: Client): Client {
  const forward = fromService<typeof capture>('capture', 'capture');
  return forward === null ? client : forward(bus, client);
}

/** Like `capture`, for a send that needs more than one call. Outside a scope it sends at once. */
export function captureCall<Args extends unknown[] | [], Result>(
  bus: Bus,
  call: ClientCall<Args>,
  send: (...args: Args) => Result,
): Result {
  const forward = fromService<typeof captureCall>('captureCall', 'capture');
  return forward === null ? send(...call.args) : forward(bus, call, send);
}
