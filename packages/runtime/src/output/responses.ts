// Puts each request's response into the async context, so that a handler's own can be told from another's long poll.
import { hookMethod } from './methods.js';
import { output } from './state.js';
import type { Response } from './state.js';

const responses = new WeakMap<object, Response>();

/** For the classes that emit `request` with a request and its response, or `stream` with a stream of HTTP/2. */
export function hookArrivals(prototype: object, name: 'request' | 'stream'): void {
  hookMethod<object>(prototype, 'emit', (emitter, args, original) => {
    const [event, request] = args;
    if (event !== name || typeof request !== 'object' || request === null) return original.apply(emitter, args);
    const response = (name === 'request' ? args[2] : request) as Response;
    responses.set(request, response);
    return output.response.run(response, () => original.apply(emitter, args));
  });
}

/** The end of a request's body comes in the async context of its connection. */
export function hookBodies(prototype: object): void {
  hookMethod<object>(prototype, 'emit', (request, args, original) => {
    const response = args[0] === 'end' ? responses.get(request) : undefined;
    if (response === undefined) return original.apply(request, args);
    return output.response.run(response, () => original.apply(request, args));
  });
}
