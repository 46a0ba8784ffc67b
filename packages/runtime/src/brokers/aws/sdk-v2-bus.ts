import type { Bus } from '../shared/bus.js';
import { eventBridgeBus, snsBus, sqsBus } from './bus.js';

interface Request {
  promise(): Promise<unknown>;
}

/** Version 2 of the AWS SDK takes the same input as version 3. It returns a request, which `promise()` sends. */
function withRequests(bus: Bus): Bus {
  return {
    transport: bus.transport,
    read(call, newId) {
      const read = bus.read(call, newId);
      const result: Request = { promise: () => Promise.resolve(read.result) };
      return { ...read, result };
    },
    settle: (request) => (request as Request).promise(),
    // A call that cannot be read has a promise as its stand-in.
    forward: (call): Request => ({ promise: () => call.toPromise((sent) => (sent as Partial<Request>).promise?.()) }),
  };
}

/** `sendMessage(…).promise()` and `sendMessageBatch(…).promise()`. */
export const sqsV2Bus = withRequests(sqsBus);

/** `publish(…).promise()` and `publishBatch(…).promise()`. */
export const snsV2Bus = withRequests(snsBus);

/** `putEvents(…).promise()`. */
export const eventBridgeV2Bus = withRequests(eventBridgeBus);
