import { isBuiltin } from 'node:module';
import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { isWithin, type Span } from '../../core/place.js';
import type { Listening } from '../interpreter/listeners.js';
import type { InterpreterState } from '../interpreter/state.js';
import { isSubscriber } from '../models/bus/subscribed.js';
import { findHook } from '../models/orm/hooks.js';
import { spanOf } from '../symbols/keys.js';

/** Events of a connection or a process, which follow no write. */
const LIFECYCLE = /^(?:connect(?:ed|ion)?|reconnect(?:ed|ing)?|ready|open|listening|SIG[A-Z\d]+)$/;

/** Events by which an object that is not known is taken for a stream, like those of Node itself. */
const OF_STREAMS = /^(?:data|end)$/;

/** Emitters whose events come from a user or a remote client. */
const OF_CLIENTS = /^(?:socket\.io(?:-client)?|ws|jquery)$/;
const GLOBALS = /^(?:process|window|document)(?:\.|$)/;

const listenersIn = oncePerObject(({ listeners }: InterpreterState) => Map.groupBy(listeners, ([, { file }]) => file));

/** What the listeners on the way to a publish listen to, where no adapter models it. A listener that runs in place is known by the sites in it. */
export function listenersOnWay(
  state: InterpreterState,
  refs: readonly FunctionRef[],
  sites: readonly Span[],
): readonly Listening[] {
  const inFiles = [...new Set(sites.map(({ file }) => file))].flatMap((file) => listenersIn(state).get(file) ?? []);
  return inFiles.flatMap(([fact, listening]) => {
    const { file } = listening;
    const span = spanOf(file, fact);
    const isOnWay = sites.some((site) => isWithin(site, span)) && refs.some((ref) => isWithin(span, ref.span));
    return isOnWay && !isSubscriber(state, { file, id: fact.id }) && findHook(state, file, fact) === null
      ? listening
      : [];
  });
}

/** Says whose event a listener waits for, if a write may come before it. */
export function describeVendorEvent(
  { catalog }: InterpreterState,
  { event, module, receiver, isOfRequest }: Listening,
): string | null {
  if (isOfRequest || LIFECYCLE.test(event ?? '') || GLOBALS.test(receiver)) return null;
  if (module !== null && (isBuiltin(module) || OF_CLIENTS.test(module))) return null;
  // The adapter of a broker models those of its events that follow a handler.
  if (module !== null && catalog.isBroker(module) && !catalog.isStore(module)) return null;
  if (module === null && OF_STREAMS.test(event ?? '')) return null;
  const what = event === null ? 'an event' : `'${event}'`;
  const emitter = module === null ? 'an object that is not known' : `'${module}'`;
  return `This publish is reached from a listener of ${what} on ${emitter}, and the code that emits it is not followed.`;
}
