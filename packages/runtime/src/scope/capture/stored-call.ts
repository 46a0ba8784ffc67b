// Makes a stored call for its handler, and the sends inside any run of one.
import { packArguments, unpackArguments } from '../../brokers/call/arguments.js';
import { RunningCall } from '../../brokers/call/running-call.js';
import type { CallOutcome } from '../../brokers/call/running-call.js';
import { reportsResult } from '../../brokers/direct-publish.js';
import type { Bus, StoredCall } from '../../brokers/shared/bus.js';
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import { findMock } from '../../common/mocks.js';
import { hashBody } from '../../message/body-hash.js';
import type { TracedRow } from '../../prove/trace.js';
import { reportStoreFailure } from '../../telemetry/scope-reports.js';
import { outside } from '../state/frames.js';
import { findQuiet, nameOf } from '../state/scope.js';
import type { Frame } from '../state/scope.js';
import { offerRepeat, traceSends } from './proved-calls.js';
import type { Call, Send } from './read-rows.js';

export interface PreparedCall {
  readonly bus: Bus;
  /** Runs the function under the id that the bus has stored. */
  readonly send: Send;
  /** Takes the call's row, if `prove` traces it. */
  readonly onTraced: (row: TracedRow) => void;
}

export function prepareStoredCall(bus: Bus, { name, options }: StoredCall, send: Send): PreparedCall {
  let traced: TracedRow | null = null;
  let stored: { readonly id: string; readonly json: string } | null = null;
  const read: Bus['read'] = (call, newId) => {
    const found = bus.read(call, newId);
    stored = { id: found.messages[0]?.id ?? '', json: toJson(name, call.args) };
    return found;
  };
  const run: Send = (originals, onSent) => {
    if (stored === null) return send(originals);
    // The handler may have changed an argument while this call waited for the commit.
    const args = toJson(name, originals) === stored.json ? originals : restore(stored.json, originals);
    const running = new RunningCall(stored.id, options);
    if (traced !== null) traceSends(running, traced, 'sends');
    const call = (): unknown => outside(() => send(args));
    return onSent === undefined ? running.run(call) : watchCall(running, call, onSent);
  };
  const onTraced = (row: TracedRow): void => {
    traced = row;
    offerRepeat(row, stored?.json ?? '', options, send);
  };
  return { bus: { ...bus, read }, send: run, onTraced };
}

function restore(json: string, originals: readonly unknown[]): readonly unknown[] {
  try {
    return unpackArguments(JSON.parse(json));
  } catch {
    return originals;
  }
}

/**
 * True, after a report, for a call that cannot be stored and must not wait for the commit either: it may have been given
 * the open transaction, or a callback.
 */
export function mustRunInPlace(frame: Frame, { name }: StoredCall, { args }: Call): boolean {
  const isInTransaction = findQuiet(frame.scope)?.isInTransaction(frame) === true && frame.ahead === undefined;
  if (!isInTransaction && typeof args[args.length - 1] !== 'function') return false;
  try {
    packArguments(name, args);
    return false;
  } catch (error) {
    reportStoreFailure(nameOf(frame.scope), 1, error);
    return true;
  }
}

function toJson(name: string, args: readonly unknown[]): string {
  try {
    return JSON.stringify(packArguments(name, args));
  } catch {
    return '';
  }
}

async function watchCall(running: RunningCall, call: () => unknown, onSent: OnSent): Promise<unknown> {
  const { onlyUsesBroker = false } = running.options;
  running.onWaiting = onSent.expectAnswer;
  // A function that is slow at its other work has no silent broker.
  if (!onlyUsesBroker) onSent.expectAnswer?.(false);
  try {
    return await running.run(call);
  } finally {
    const { isWaiting } = running;
    const reported = running.findOutcome().then((outcome) => report(outcome, onlyUsesBroker, onSent));
    // The handler does not wait for an answer that its publisher has not waited for.
    if (!isWaiting) await reported;
  }
}

async function report(outcome: CallOutcome, onlyUsesBroker: boolean, onSent: OnSent): Promise<void> {
  if (outcome.kind === 'sent') return onSent();
  // Another system's lost connection would be taken for an outage of the broker, and the handler would miss its error.
  const error = outcome.kind === 'unsent' || onlyUsesBroker ? outcome.error : new Error('the function has failed');
  onSent.fail?.(error, error !== undefined);
  await onSent.beforeError?.(error);
}

/** Makes a send inside a stored call: with that call's id, and reporting to it. */
export function sendInStoredCall(running: RunningCall, bus: Bus, call: Call, send: Send): unknown {
  const last = call.args[call.args.length - 1];
  const callbacks = typeof last === 'function' ? [last] : [];
  const withoutCallback = (args: readonly unknown[]): unknown[] => args.filter((each) => typeof each !== 'function');
  const tryRead = (newId: () => string): ReturnType<Bus['read']> | null => {
    const args = [...withoutCallback(call.args), ...callbacks.map(() => (): undefined => undefined)];
    try {
      return findMock(call.client, call.method) === null ? bus.read({ ...call, args }, newId) : null;
    } catch {
      // It is for the client to refuse the call.
      return null;
    }
  };
  const describeContent = (): string => {
    const messages = tryRead(() => 'id')?.messages ?? [];
    return hashBody(
      messages.map(({ delivery: { destination, name, key }, payload }) => [destination, name, key, payload]),
    );
  };
  const { newId, onSent } = running.begin(running.options.sendsSeveral === true ? describeContent() : '');
  const found = tryRead(newId);
  for (const message of found?.messages ?? []) running.onMessage?.(message);
  if (running.dropsSends && found !== null) return bus.read(call, newId).result;
  const withIds = found?.args;
  const args = withIds === undefined ? call.args : [...withoutCallback(withIds), ...callbacks];
  if (call.notesSend === true && reportsResult(call.method, args)) return send(args, onSent);
  try {
    return send(args);
  } catch (error) {
    onSent.fail?.(error);
    throw error;
  } finally {
    onSent();
  }
}
