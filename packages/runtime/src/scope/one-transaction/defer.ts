// Handles a captured publish in a scope of one transaction, or directly inside an inbox.
import { types } from 'util';
import { reportsResult } from '../../brokers/direct-publish.js';
import type { Bus } from '../../brokers/shared/bus.js';
import { findMock, isTestRun, lacksSettings } from '../../common/mocks.js';
import { warnOfMissingId, warnOfSharedId } from '../../core/capture/id-warnings.js';
import { modeOf, newId, readRows } from '../../core/capture/read-rows.js';
import type { Call, ReadRows, Send } from '../../core/capture/read-rows.js';
import { previewRows, withOwnCallback, withOwnIds } from '../../core/capture/unstored-call.js';
import { findRecovery } from '../../core/sends/recovery-link.js';
import { frames, outside } from '../../core/state/frames.js';
import { nameOf, track } from '../../core/state/scope.js';
import type { Frame } from '../../core/state/scope.js';
import { reportUnknownClient, reportUnstored } from '../../telemetry/scope-reports.js';
import { commitScope } from './run.js';

/** The call is stored at the commit, and sent after it. */
export function defer(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const { scope, options } = frame;
  const mock = findMock(call.client, call.method);
  if (options.inbox !== undefined || options.isOff === true)
    return mock === null || usesDatabase(frame) ? postpone(frame, bus, call, send) : send(call.args);
  if (mock !== null) return callMock(frame, bus, call, send);
  if (lacksSettings(call.client, bus.clientFields)) return sendUnstored(frame, bus, call, send);
  // A test without a database stores nothing, so its client gets the call without the id.
  const isUnitTest = (): boolean => isTestRun && !usesDatabase(frame);
  try {
    const { rows, mode, args, result } = readRows(options, bus, call);
    findRecovery()?.onPublish(rows, call.client);
    for (const row of rows) warnOfSharedId(frame, row);
    for (const row of rows) warnOfMissingId(row);
    scope.deferred.push({
      rows,
      mode,
      frame,
      reportsSend: call.notesSend === true && reportsResult(call.method, args),
      isBlock: call.isBlock === true,
      run: (onSent) => settle(bus, call, send(isUnitTest() ? withOwnCallback(call.args) : args, onSent)),
    });
    return result;
  } catch (error) {
    // A unit test often leaves the destination unset.
    if (isUnitTest() && /its destination is/.test(String(error))) return sendUnstored(frame, bus, call, send);
    if (bus.storedCall !== undefined) return sendUnstored(frame, bus, call, (args) => outside(() => send(args)));
    // Even if the publisher catches this, the write must not commit without its event.
    scope.failure ??= { error };
    throw error;
  }
}

function settle(bus: Bus, { isBlock }: Call, result: unknown): unknown {
  return isBlock === true || bus.settle === undefined ? result : bus.settle(result);
}

function usesDatabase({ scope: { transaction, joined } }: Frame): boolean {
  return transaction.writes > 0 || transaction.hasBegun || joined !== null;
}

/** A mock gets the call as it is written, at both stages. Its row is stored too, if the call names a destination. */
function callMock(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const { deferred } = frame.scope;
  // A spy may reach a real subscriber, which has to find the write committed.
  const waits = usesDatabase(frame) && findMock(call.client, call.method) === 'spy';
  const args = withOwnCallback(call.args);
  let read: ReadRows;
  try {
    read = readRows(frame.options, bus, waits ? call : { ...call, args });
  } catch {
    return sendUnstored(frame, bus, call, send);
  }
  deferred.push({ rows: read.rows, mode: read.mode, frame, run: (): undefined => undefined });
  if (!waits) return sendNow(frame, call, send);
  deferred.push({ rows: [], mode: read.mode, frame, run: () => settle(bus, call, send(args)) });
  return read.result;
}

/** Gives the caller the client's own answer. As with a deferred send, a rejection does not undo the writes before it. */
function sendNow(frame: Frame, call: Call, send: Send): unknown {
  const result = send(call.args);
  if (!usesDatabase(frame) || !types.isPromise(result)) return result;
  return Promise.resolve(result).catch(async (error: unknown) => {
    if (frames.getStore()?.scope.isOpen === true) await commitScope(frame.scope);
    throw error;
  });
}

/** Sends a message whose destination cannot be read, as the code did without an outbox. With a database, that is reported. */
function sendUnstored(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const name = nameOf(frame.scope);
  const report = (): void =>
    usesDatabase(frame) ? reportUnknownClient(name, bus.transport) : reportUnstored(name, 'no-write', 1);
  frame.scope.deferred.push({ rows: [], mode: 'caught', frame, run: report });
  if (!usesDatabase(frame) || findMock(call.client, call.method) !== null) return sendNow(frame, call, send);
  // It may be a wrapper of a real client, whose subscriber has to find the write committed.
  return track(frame.scope, commitScope(frame.scope)).then(() => send(call.args));
}

/** Delays a send without storing it. The bus only provides the placeholder that the caller gets. */
function postpone(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const callback = call.args[call.args.length - 1];
  const { options } = frame;
  const args = withOwnIds(bus, call);
  frame.scope.deferred.push({
    rows: [],
    mode: options.isOff === true ? modeOf(options, previewRows(options.events, bus, call)?.[0]?.type ?? '') : 'caught',
    frame,
    run: () => settle(bus, call, send(withOwnCallback(args))),
  });
  try {
    return bus.read(call, newId).result;
  } catch {
    // Nothing is stored, so it is for the client to refuse the call. A callback cannot wait for that: the commit may wait for it.
    if (typeof callback === 'function') process.nextTick(callback, null);
    return Promise.resolve();
  }
}
