import { AsyncResource } from 'node:async_hooks';

const noRequest = new AsyncResource('OtherProcess');

/** Runs a call of a test that stands for another process. Inside a scope, its bytes would be held as the handler's. */
export const asOtherProcess = <T>(call: () => T): T => noRequest.runInAsyncScope(call);
