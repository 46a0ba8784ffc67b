// Handles a captured publish in a scope of one write: the message is stored and committed, and then the client is called. The
// handler gets the client's result, or a placeholder if it cannot wait for the send.
import { AsyncResource } from 'async_hooks';
import { reportsResult } from '../../brokers/direct-publish.js';
import type { Bus } from '../../brokers/shared/bus.js';
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import { hasMethod } from '../../common/reflection.js';
import { findMock, lacksSettings } from '../../common/mocks.js';
import { dropsSend } from '../../prove/crash-pass.js';
import { findPreload } from '../../prove/trace.js';
import { log } from '../../telemetry/logger.js';
import {
  reportNoDatabase,
  reportStoreFailure,
  reportUnknownClient,
  reportUnstored,
} from '../../telemetry/scope-reports.js';
import { findRecovery } from '../sends/recovery-link.js';
import { bindToScope, outside } from '../state/frames.js';
import { getOneWrite } from '../state/join-link.js';
import { defers } from '../state/options.js';
import type { SendMode } from '../state/options.js';
import { nameOf } from '../state/scope.js';
import type { Frame, OneWrite, OneWriteMessage } from '../state/scope.js';
import { PendingCall } from './pending-call.js';
import { modeOf } from './read-rows.js';
import type { Call, ReadRows, Send } from './read-rows.js';
import { findScopes } from './scope-link.js';

export interface Publish {
  readonly frame: Frame;
  readonly bus: Bus;
  readonly call: Call;
  readonly send: Send;
  /** For a call that cannot be read. */
  readonly mode: SendMode;
  /** Throws if the call cannot be stored. */
  read(call: Call): ReadRows;
}

type Callback = (...answer: unknown[]) => void;

/** What is known of a call before it is made. */
interface Prepared extends ReadRows {
  /** The arguments for a client that answers the code itself. */
  readonly liveArgs: readonly unknown[];
  readonly callback: Callback | null;
  /** Calls the handler's callback with the placeholder. */
  answerCallback(): void;
}

/** Returns what the code gets from its publish. */
export function publishInOneWrite(publish: Publish): unknown {
  const { frame, bus, call, send } = publish;
  const quiet = getOneWrite(frame.scope);
  const mock = findMock(call.client, call.method);
  const isDouble = mock !== null || lacksSettings(call.client, bus.clientFields);
  const called = frame.ahead?.add === undefined ? null : frame.ahead.called;
  if (called !== null && isDouble) return called.then(() => publishInOneWrite(publish));
  // `prove` needs the row of a mock's message even if the scope has no statement.
  if (quiet === null || !(isDouble && findPreload() === undefined ? quiet.usesDatabase : quiet.hasPool)) {
    reportUnstored(nameOf(frame.scope), 'no-write', 1);
    if (!isDouble) reportNoDatabase();
    return send(call.args);
  }
  const prepared = prepare(publish, mock !== null);
  const { rows, args, liveArgs, result } = prepared;
  const deciding = findScopes()?.applyOuterLevels(frame, bus.transport, rows[0]) ?? frame;
  const mode = deciding === frame ? prepared.mode : modeOf(deciding.options, '');
  const { publisherCall } = frame;
  if (publisherCall?.send?.isRepeatedBy(rows, publisherCall) === true) {
    prepared.answerCallback();
    return result;
  }
  const reportsSend = mock === null && call.notesSend === true && reportsResult(call.method, args);
  const isBlock = call.isBlock === true;
  const message = { rows, mode, frame: deciding, reportsSend, isBlock, isDeferred: false, isAlwaysSent: mock !== null };
  const isSynchronous = prepared.callback === null && bus.forward === undefined && !hasMethod(result, 'then');
  // After the scope's end, nothing would wait for a synchronous send before it closes the client.
  const isLate = isSynchronous && !frame.scope.isOpen && frame.options.stage === 'dual-publish';
  const isFirst = sendsFirst(frame) && !quiet.isInTransaction(deciding) && !rows.some(dropsSend);
  if (mock === 'mock' || isLate || (isFirst && isSynchronous))
    return sendFirst(quiet, message, result, (onSent) => send(liveArgs, onSent));
  const inContext = new AsyncResource('OutboxSend');
  const sendLater: Send = (given, onSent) => inContext.runInAsyncScope(() => outside(() => send(given, onSent)));
  if (called !== null)
    return sendInPlace(
      { add: (each) => frame.ahead?.add?.(quiet, each, called) },
      message,
      prepared,
      { ...publish, send: sendLater },
      false,
    );
  const isDeferred = frame.scope.isOpen && (defers(deciding.options, rows[0]?.type) || quiet.isInTransaction(deciding));
  if (!isDeferred && !isSynchronous)
    return sendInPlace(quiet, message, prepared, { ...publish, send: sendLater }, isFirst);
  const settle = (sent: unknown): unknown => (call.isBlock === true ? sent : (bus.settle?.(sent) ?? sent));
  quiet.add({ ...message, isDeferred, run: (onSent) => settle(sendLater(args, onSent)) });
  prepared.answerCallback();
  return result;
}

function sendsFirst({ options }: Frame): boolean {
  return options.sendFirst === true && options.stage === 'dual-publish';
}

/** A call that cannot be stored has no rows, and is sent as it is written. So is that of a mock, which may have rows. */
function prepare(publish: Publish, isMocked: boolean): Prepared {
  const { bus, call, mode } = publish;
  const last = call.args[call.args.length - 1];
  const callback = typeof last === 'function' ? bindToScope(last as Callback) : null;
  const withCallback = (args: readonly unknown[], given: Callback | null): readonly unknown[] =>
    given === null ? args : [...(typeof args[args.length - 1] === 'function' ? args.slice(0, -1) : args), given];
  let answer: unknown[] = [null];
  const keepAnswer = callback && ((...given: unknown[]): void => void (answer = given));
  const read = tryRead(publish, { ...call, args: withCallback(call.args, keepAnswer) }, isMocked);
  const args = read === null || isMocked ? withCallback(call.args, callback && logFailure) : read.args;
  const standIn = read === null ? bus.isSynchronous === true || Promise.resolve() : read.result;
  return {
    rows: read?.rows ?? [],
    mode: read?.mode ?? mode,
    args,
    liveArgs: withCallback(args, callback),
    result: call.isBlock === true && !hasMethod(standIn, 'then') ? Promise.resolve() : standIn,
    callback,
    answerCallback: () => (callback === null ? undefined : process.nextTick(() => callback(...answer))),
  };
}

function tryRead(publish: Publish, call: Call, isMocked: boolean): ReadRows | null {
  const { frame, bus } = publish;
  if (!isMocked && lacksSettings(call.client, bus.clientFields)) {
    reportUnknownClient(nameOf(frame.scope), bus.transport);
    return null;
  }
  try {
    return publish.read(call);
  } catch (error) {
    if (isMocked) reportUnstored(nameOf(frame.scope), 'unknown-client', 1);
    else reportStoreFailure(nameOf(frame.scope), 1, error);
    return null;
  }
}

function logFailure(error: unknown): void {
  if (error !== null && error !== undefined) log.error('a send failed after the commit.', error);
}

type Unsent = Omit<OneWriteMessage, 'run'>;

/** Makes the call after the commit, or at once if `isFirst`, and passes the client's result, error and callback on. */
function sendInPlace(
  quiet: Pick<OneWrite, 'add'>,
  message: Unsent,
  prepared: Prepared,
  { bus, call, send }: Publish,
  isFirst: boolean,
): unknown {
  const { callback, liveArgs, result } = prepared;
  const late = new PendingCall();
  late.standIn = result;
  const mayDropError = call.isBlock === true && bus.isSynchronous === true;
  const resolve = (): void => {
    late.resolve(result);
    prepared.answerCallback();
  };
  const reject = (error: unknown): void => {
    if (callback !== null) process.nextTick(callback, error);
    if (callback === null && message.mode !== 'unawaited') return late.reject(error);
    if (callback === null) logFailure(error);
    late.resolve(result);
  };
  let isAnswered = false;
  const onAnswer: Callback = (...answer) => {
    if (isAnswered) return;
    isAnswered = true;
    if (answer[0] === null || answer[0] === undefined) callback?.(...answer);
    else
      void late
        .withdraw(answer[0])
        .then((isRecovered) =>
          isRecovered ? prepared.answerCallback() : process.nextTick(() => callback?.(...answer)),
        );
  };
  const run: OneWriteMessage['run'] = (onSent, withdraw) => {
    if (withdraw !== undefined) late.withdraw = withdraw;
    try {
      late.resolve(send(callback === null ? liveArgs : [...liveArgs.slice(0, -1), onAnswer], onSent));
    } catch (error) {
      // Only code that was not async throws at once. Nothing awaits its promise, so the scope has to throw the error.
      if (mayDropError && !isFirst) {
        late.resolve(result);
        throw error;
      }
      onSent?.fail?.(error);
      void late.withdraw(error).then((isRecovered) => (isRecovered ? resolve() : reject(error)));
    }
  };
  quiet.add(isFirst ? runNow(message, run) : { run, caller: { resolve, reject, mayDropError }, ...message });
  if (call.isBlock !== true && bus.forward !== undefined) return bus.forward(late);
  if (!hasMethod(result, 'then')) return result;
  const promise = late.toPromise();
  const { publisherCall } = message.frame;
  if (publisherCall !== undefined && bus.isSynchronous === true) {
    const noteBuffered = (): void => void (publisherCall.isBuffered = true);
    promise.then(noteBuffered, noteBuffered);
  }
  // The callback gets the error, or the scope throws it.
  if (callback !== null || mayDropError) promise.catch((): undefined => undefined);
  return promise;
}

/** Passes the outcome of a send on once its rows are stored. */
function reportLater(stored: Promise<OnSent | undefined>): OnSent {
  return Object.assign((): void => void stored.then((onSent) => onSent?.()), {
    fail: (error?: unknown, wasCalled?: boolean): void =>
      void stored.then((onSent) => onSent?.fail?.(error, wasCalled)),
    assume: (): void => void stored.then((onSent) => onSent?.assume?.()),
    beforeError: (error: unknown): Promise<boolean> => stored.then((onSent) => onSent?.beforeError?.(error) ?? false),
    beforeFailedResult: (failure: unknown): Promise<unknown> =>
      stored.then((onSent) => onSent?.beforeFailedResult?.(failure)),
  });
}

/** Calls the client before the rows are stored. Marking or deleting them waits until they are. */
function runNow(message: Unsent, run: OneWriteMessage['run']): OneWriteMessage {
  type Hooks = Parameters<OneWriteMessage['run']>;
  let give: ((hooks: Hooks) => void) | undefined;
  const stored = new Promise<Hooks>((resolve) => (give = resolve));
  const note = reportLater(stored.then(([onSent]) => onSent));
  run(message.reportsSend === true ? note : undefined, (error) =>
    stored.then(([, withdraw]) => withdraw?.(error) ?? false),
  );
  const skip = (): void => give?.([]);
  return { ...message, isMade: true, run: (...hooks) => give?.(hooks), caller: { resolve: skip, reject: skip } };
}

function isOutage({ rows }: Unsent, error: unknown): boolean {
  return findRecovery()?.findBacklog(rows)?.isOutage(error) === true;
}

/** Makes the call at once, and stores its rows afterwards. */
function sendFirst(quiet: OneWrite, given: Unsent, standIn: unknown, send: (onSent?: OnSent) => unknown): unknown {
  const message = { ...given, isMade: true };
  const { recover, withdraw: withdraws } = message.frame.options;
  let give: ((onSent: OnSent | undefined) => void) | undefined;
  const stored = new Promise<OnSent | undefined>((resolve) => (give = resolve));
  let result: unknown;
  try {
    result = send(message.reportsSend === true ? reportLater(stored) : undefined);
  } catch (error) {
    const isRecovered = recover === true && message.reportsSend === true && isOutage(message, error);
    if (isRecovered || (withdraws !== true && recover !== true))
      quiet.add({ ...message, run: (onSent) => onSent?.fail?.(error, false) });
    if (isRecovered) return standIn;
    throw error;
  }
  const late = new PendingCall();
  late.standIn = standIn;
  const resolve = (): void => late.resolve(result);
  const run: OneWriteMessage['run'] = (onSent, withdraw) => {
    if (withdraw !== undefined) late.withdraw = withdraw;
    give?.(onSent);
    resolve();
  };
  quiet.add({ ...message, run, caller: { resolve, reject: resolve } });
  if (!(result instanceof Promise)) return result;
  result.catch((): undefined => undefined);
  return late.toPromise();
}
