import type { Resender } from '../shared/resender.js';
import { CallPublisher } from './publisher.js';

const publisher = new CallPublisher((): undefined => undefined);

/** Repeats a call into a package that has no bus of its own here. */
export const callResender: Resender = {
  send: (client, message, route) => publisher.publishCaptured({ ...route, findClient: () => client }, message),
};
