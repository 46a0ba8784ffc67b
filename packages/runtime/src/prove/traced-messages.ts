// Records each captured message in the trace that `outboxify prove` reads. `capture` calls it.

import { allows } from '../message/delivery.js';
import type { CapturedRoute, Delivery } from '../message/delivery.js';
import { maskIds, shapeOf } from './trace-text.js';
import { inTrace, linkTracedRow } from './trace.js';
import type { Step, Trace, TracedRow } from './trace.js';

/** The messages of one call of a client, in a trace. */
export interface TracedCall {
  send<T>(call: () => T): T;
  /** Lets the commit of these rows find their messages. */
  link(rows: readonly TracedRow[]): void;
}

/** `rows` is null if the call cannot be read, as that of a mock without a name. */
export function traceMessages(trace: Trace, rows: readonly TracedRow[] | null, marks: Step): TracedCall {
  const unread = { type: trace.routes[0]?.type ?? '', destination: '', shape: '' };
  const updates = (rows?.map((row) => describeRow(row, trace.routes)) ?? [unread]).map((message) =>
    trace.add('messages', { ...message, ...marks, isSent: false, isStored: false }),
  );
  return {
    send(call) {
      for (const update of updates) update({ isSent: true });
      return inTrace(undefined, call);
    },
    link: (stored) =>
      stored.forEach((row, at) => {
        const update = updates[at];
        if (update !== undefined) linkTracedRow(row, { site: trace.origin.site, update });
      }),
  };
}

/** A destination may hold a user's id, so the trace has its route's pattern. */
function describeRow({ type, payload, delivery = '{}' }: TracedRow, routes: readonly CapturedRoute[]): object {
  const { destination, name = '', encoding } = JSON.parse(delivery) as Delivery;
  const route = routes.find((each) => each.type === type);
  const pattern = route?.destinations.find((each) => allows({ ...route, destinations: [each] }, destination));
  const shape = encoding === 'json' ? shapeOf(JSON.parse(payload)) : encoding;
  return {
    type,
    destination: pattern ?? maskIds(destination),
    name: /^[\w.:/-]*$/.test(name) ? maskIds(name) : '*',
    shape,
  };
}
