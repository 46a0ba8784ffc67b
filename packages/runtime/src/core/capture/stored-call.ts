// An outbox row usually has a message. If the application's own publishing function does more than send, the row has the
// name and arguments of that function instead, and after a crash recovery calls it again. That is a stored call.
//
// 1. The handler calls the function. The scope stores the arguments, commits, and then runs it: `prepareStoredCall`.
// 2. The function calls the broker's client, which needs no further row: `sendInStoredCall`.
// 3. The client's answers decide whether the row is marked as sent: `runAndReport`.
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
import { findOneWrite, nameOf } from '../state/scope.js';
import type { Frame } from '../state/scope.js';
import { offerRepeat, traceSends } from './proved-calls.js';
import type { Call, Send } from './read-rows.js';

export interface PreparedCall {
  /** The scope uses this before the commit, to turn the call into a row. */
  readonly bus: Bus;
  /** The scope calls this after the commit, to run the function. */
  readonly send: Send;
  /** Takes the call's row, if `prove` traces it. */
  readonly onTraced: (row: TracedRow) => void;
}

export function prepareStoredCall(bus: Bus, { name, options }: StoredCall, callFunction: Send): PreparedCall {
  let row: { readonly id: string; readonly argumentsJson: string } | null = null;
  let tracedRow: TracedRow | null = null;

  const read: Bus['read'] = (call, newId) => {
    const captured = bus.read(call, newId);
    row = { id: captured.messages[0]?.id ?? '', argumentsJson: toJson(name, call.args) };
    return captured;
  };

  const send: Send = (liveArguments, onSent) => {
    if (row === null) return callFunction(liveArguments);
    const args = restoreIfChanged(name, liveArguments, row.argumentsJson);
    const running = new RunningCall(row.id, options);
    if (tracedRow !== null) traceSends(running, tracedRow, 'sends');
    // The function runs outside the scope, as it would in recovery.
    const call = (): unknown => outside(() => callFunction(args));
    return onSent === undefined ? running.run(call) : runAndReport(running, call, onSent);
  };

  const onTraced = (traced: TracedRow): void => {
    tracedRow = traced;
    offerRepeat(traced, row?.argumentsJson ?? '', options, callFunction);
  };
  return { bus: { ...bus, read }, send, onTraced };
}

/** The handler may have changed an argument while the call waited for the commit. The function gets the values of the call. */
function restoreIfChanged(name: string, liveArguments: readonly unknown[], storedJson: string): readonly unknown[] {
  if (toJson(name, liveArguments) === storedJson) return liveArguments;
  try {
    return unpackArguments(JSON.parse(storedJson));
  } catch {
    return liveArguments;
  }
}

/** Returns an empty string for arguments that cannot be stored. */
function toJson(name: string, args: readonly unknown[]): string {
  try {
    return JSON.stringify(packArguments(name, args));
  } catch {
    return '';
  }
}

/**
 * True if the function has to run at once and without a row, which is also logged. An argument that cannot be stored may be
 * the open transaction, or a callback that the handler waits for. After the commit, it would be too late for either.
 */
export function mustRunInPlace(frame: Frame, { name }: StoredCall, { args }: Call): boolean {
  const isInTransaction = findOneWrite(frame.scope)?.isInTransaction(frame) === true && frame.ahead === undefined;
  if (!isInTransaction && findCallback(args) === null) return false;
  try {
    packArguments(name, args);
    return false;
  } catch (error) {
    reportStoreFailure(nameOf(frame.scope), 1, error);
    return true;
  }
}

/** Runs the function, and tells the scope whether its messages were sent. The function itself may hide a failure. */
async function runAndReport(running: RunningCall, call: () => unknown, onSent: OnSent): Promise<unknown> {
  const { onlyUsesBroker = false } = running.options;
  // The scope warns of a broker that does not answer. Time that the function spends on other work must not count.
  running.onWaiting = onSent.expectAnswer;
  if (!onlyUsesBroker) onSent.expectAnswer?.(false);
  try {
    return await running.run(call);
  } finally {
    const hasUnansweredSend = running.isWaiting;
    const reported = running.findOutcome().then((outcome) => reportOutcome(outcome, onlyUsesBroker, onSent));
    // If the function has not waited for the broker's answer, the handler does not either.
    if (!hasUnansweredSend) await reported;
  }
}

async function reportOutcome(outcome: CallOutcome, onlyUsesBroker: boolean, onSent: OnSent): Promise<void> {
  if (outcome.kind === 'sent') return onSent();
  // The scope takes a lost connection for an outage of the broker, and hides it from the handler. So it must not see the
  // error of another system.
  const isOfBroker = outcome.kind === 'unsent' || onlyUsesBroker;
  const error = isOfBroker ? outcome.error : new Error('the function has failed');
  const wasClientCalled = error !== undefined;
  onSent.fail?.(error, wasClientCalled);
  await onSent.beforeError?.(error);
}

/**
 * Calls the broker's client from inside a stored call. The message gets an id that is derived from the row's, so it is the
 * same when recovery repeats the call, and an inbox can skip the copy.
 */
export function sendInStoredCall(running: RunningCall, bus: Bus, call: Call, callClient: Send): unknown {
  const content = running.options.sendsSeveral === true ? hashMessages(bus, call) : '';
  const { newId, onSent } = running.begin(content);
  const captured = tryToRead(bus, call, newId);

  // These two lines serve `prove`, which lists the messages, and repeats the call without sending them.
  for (const message of captured?.messages ?? []) running.onMessage?.(message);
  if (running.dropsSends && captured !== null) return bus.read(call, newId).result;

  const argsWithIds = captured?.args;
  const args = argsWithIds === undefined ? call.args : withCallback(argsWithIds, findCallback(call.args));
  const tellsOutcome = call.notesSend === true && reportsResult(call.method, args);
  if (tellsOutcome) return callClient(args, onSent);
  // Any other call counts as sent unless it throws. Only the first report counts.
  try {
    return callClient(args);
  } catch (error) {
    onSent.fail?.(error);
    throw error;
  } finally {
    onSent();
  }
}

/** Returns the messages of a client's call. Null for a mock, and for invalid arguments, which the client will refuse itself. */
function tryToRead(bus: Bus, call: Call, newId: () => string): ReturnType<Bus['read']> | null {
  // Reading may answer the callback, and only the client is to do that.
  const idleCallback = findCallback(call.args) === null ? null : (): undefined => undefined;
  try {
    if (findMock(call.client, call.method) !== null) return null;
    return bus.read({ ...call, args: withCallback(call.args, idleCallback) }, newId);
  } catch {
    return null;
  }
}

/** A repeated call may send its messages in another order, so their ids depend on their content. */
function hashMessages(bus: Bus, call: Call): string {
  const messages = tryToRead(bus, call, () => 'id')?.messages ?? [];
  return hashBody(
    messages.map(({ delivery: { destination, name, key }, payload }) => [destination, name, key, payload]),
  );
}

/** Returns the last argument if it is a function, and otherwise null. */
function findCallback(args: readonly unknown[]): unknown {
  const last = args[args.length - 1];
  return typeof last === 'function' ? last : null;
}

function withCallback(args: readonly unknown[], callback: unknown): unknown[] {
  const values = args.filter((each) => typeof each !== 'function');
  return callback === null ? values : [...values, callback];
}
