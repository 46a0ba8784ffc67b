import type { Finding, SafePublish, Unresolved } from '../../core/finding.js';
import type { Place } from '../../core/place.js';
import type { SeenDispatch } from '../interpreter/model.js';
import { spanKey } from '../symbols/keys.js';
import type { Undecided } from './safe.js';
import { atPublish } from './unresolved.js';

interface Lists {
  readonly safe: readonly SafePublish[];
  readonly unresolved: readonly Unresolved[];
}

const DOUBTS: Readonly<Record<Exclude<SeenDispatch['outcome'], 'handled'>, Pick<Unresolved, 'cause' | 'hint'>>> = {
  sent: {
    cause: 'a write on the way to a dispatch cannot be ruled out',
    hint: 'This message goes to a transport, and the scan could not rule out a write on the way here. If a caller writes, this is a dual write.',
  },
  untyped: {
    cause: 'the class of a dispatched message is not known',
    hint: 'The class of what is dispatched here is not known, so it may go to a transport. Declare its type, and that of the receiver if it has none.',
  },
  'not-run': {
    cause: 'no way to a dispatch was found',
    hint: 'The scan found no way to this dispatch on a bus: it may be dead code, or run only in tests. If it runs next to a write, this is a dual write.',
  },
};

/** Returns an entry for each dispatch that stands in no list yet. */
export function listRest(
  dispatches: readonly SeenDispatch[],
  findings: readonly Finding[],
  lists: Lists & { readonly undecided: readonly Undecided[] },
): Lists {
  const placeKey = ({ file, line }: Place): string => `${file}:${line}`;
  const listed = new Set(
    [...findings.flatMap(({ publish }) => [publish, ...publish.path]), ...lists.safe].map(({ span }) => spanKey(span)),
  );
  const open = new Set(lists.unresolved.map(placeKey));
  const doubts = new Map(lists.undecided.map((each) => [spanKey(each.place.span), atPublish(each)]));
  const safe: SafePublish[] = [];
  const unresolved: Unresolved[] = [];
  for (const { span, line, bus, outcome } of dispatches) {
    const place = { file: span.file, line };
    if (listed.has(spanKey(span)) || open.has(placeKey(place))) continue;
    listed.add(spanKey(span));
    const doubt = doubts.get(spanKey(span)) ?? (outcome === 'handled' ? null : DOUBTS[outcome]);
    if (doubt === null) safe.push({ ...place, bus, reason: 'synchronous', destination: null, handler: null, span });
    else unresolved.push({ ...place, text: 'dispatch(…)', cause: doubt.cause, hint: doubt.hint });
  }
  return { safe, unresolved };
}
