import { fromService, isAvailable } from './service-scope.js';

/** One call of a broker's client. */
export interface ClientCall<Args extends readonly unknown[] = readonly unknown[]> {
  readonly client?: unknown;
  readonly method: string;
  readonly args: Args;
  readonly notesSend?: boolean;
  readonly isGuarded?: boolean;
}

/** Hands the message of one call to the calling service's scope. Outside a scope it returns the client. */
export function capture<Client>(bus: unknown, client: Client): Client {
  const forward = fromService<typeof capture>('capture', 'capture');
  return forward === null || !isAvailable(bus) ? client : forward(bus, client);
}

/** Like `capture`, for a send that needs more than one call. Outside a scope it sends at once. */
export function captureCall<Args extends unknown[] | [], Result>(
  bus: unknown,
  call: ClientCall<Args>,
  send: (...args: Args) => Result,
): Result {
  const forward = fromService<typeof captureCall>('captureCall', 'capture');
  return forward === null || !isAvailable(bus) ? send(...call.args) : forward(bus, call, send);
}
