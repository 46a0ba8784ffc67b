// For `outboxify prove`: records the sends inside a stored call, and repeats the call from its row in the crash pass.
import { AsyncResource } from 'async_hooks';
import { unpackArguments } from '../../brokers/call/arguments.js';
import { RunningCall } from '../../brokers/call/running-call.js';
import type { StoredCallOptions } from '../../brokers/shared/bus.js';
import { describeError, maskIds, shapeOf } from '../../prove/trace-text.js';
import { findTracedRow } from '../../prove/trace.js';
import type { TracedRow } from '../../prove/trace.js';
import type { Send } from './read-rows.js';

/** Made before any request, so a repeat has no async context, as in recovery. */
const startUp = new AsyncResource('OutboxRepeat');

/** Lists the sends of a run, without their values, in a field of the row's traced message. */
export function traceSends(running: RunningCall, row: TracedRow, field: 'sends' | 'repeatedSends'): void {
  const traced = findTracedRow(row);
  if (traced === undefined) return;
  const sends: string[] = [];
  traced.update({ [field]: [] });
  running.onThrown = (error) => traced.update({ [field === 'sends' ? 'error' : 'repeatError']: describeError(error) });
  running.onMessage = ({ delivery: { destination, name = '', encoding }, payload }) => {
    const names = [destination, name].map((each) => (/^[\w.:/-]*$/.test(each) ? maskIds(each) : '*'));
    sends.push(`'${names.join(' ').trim()}' ${encoding === 'json' ? shapeOf(JSON.parse(payload)) : encoding}`);
    traced.update({ [field]: [...sends] });
  };
}

/** Lets the crash pass repeat a call with the arguments in `json`. Its captured sends reach no client. */
export function offerRepeat(row: TracedRow, json: string, options: StoredCallOptions, send: Send): void {
  const traced = findTracedRow(row);
  if (traced === undefined) return;
  traced.repeat = async () => {
    const running = new RunningCall(row.id, options);
    running.dropsSends = true;
    traceSends(running, row, 'repeatedSends');
    await startUp
      .runInAsyncScope(() => running.run(() => send(unpackArguments(JSON.parse(json)))))
      .catch((): undefined => undefined);
  };
}
