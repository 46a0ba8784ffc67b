// Reads a captured call that gets no row.
import type { Bus } from '../../brokers/shared/bus.js';
import type { CapturedRoute } from '../../message/delivery.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { log } from '../../telemetry/logger.js';
import { currentEventIds, outside } from '../state/frames.js';
import { newId, readRows } from './read-rows.js';
import type { Call } from './read-rows.js';

/** Reads a call without answering its callback or using up the ids of its scope. */
export function previewRows(events: readonly CapturedRoute[], bus: Bus, call: Call): readonly OutboxRow[] | null {
  try {
    return outside(() => readRows({ events }, bus, { ...call, args: withOwnCallback(call.args) })).rows;
  } catch {
    return null;
  }
}

/** Replaces a callback that ends the arguments, so that the caller's is not called twice. */
export function withOwnCallback(args: readonly unknown[]): readonly unknown[] {
  const report = (error: unknown): void => {
    if (error !== null && error !== undefined) log.error('a send failed after the commit.', error);
  };
  return typeof args[args.length - 1] === 'function' ? [...args.slice(0, -1), report] : args;
}

/** Returns the arguments of a send that is not stored: as they are written, unless they pass on the id of another message. */
export function withOwnIds(bus: Bus, call: Call): readonly unknown[] {
  const ids = currentEventIds();
  const before = ids?.copies;
  try {
    const { args } = bus.read({ ...call, args: withOwnCallback(call.args) }, newId);
    if (ids?.copies === before) return call.args;
    const callback = call.args[call.args.length - 1];
    return typeof callback === 'function' ? [...args.filter((each) => typeof each !== 'function'), callback] : args;
  } catch {
    return call.args;
  }
}
