// Adapts the SQS, SNS and EventBridge buses to version 2 of the AWS SDK.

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
    // The placeholder of a call that cannot be read is a plain promise.
    forward: (call): Request => ({ promise: () => call.toPromise((sent) => (sent as Partial<Request>).promise?.()) }),
  };
}

/** Captures `sendMessage(…).promise()` and `sendMessageBatch(…).promise()` of SQS in version 2 of the AWS SDK. */
export const sqsV2Bus = withRequests(sqsBus);

/** Captures `publish(…).promise()` and `publishBatch(…).promise()` of SNS in version 2 of the AWS SDK. */
export const snsV2Bus = withRequests(snsBus);

/** Captures `putEvents(…).promise()` of EventBridge in version 2 of the AWS SDK. */
export const eventBridgeV2Bus = withRequests(eventBridgeBus);
