// Warns, once for each type, of a message whose id an inbox cannot use.
import { isUuid } from '../../message/integration-event.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { log } from '../../telemetry/logger.js';
import type { Frame } from '../state/scope.js';

const warnedTypes = new Set<string>();

/** The application's own `eventId` may be data, such as a concert, so it stays even where no header can carry the event's id. */
export function warnOfSharedId(
  { scope }: Frame,
  { id, type, payload, delivery }: OutboxRow & { readonly delivery: string },
): void {
  if (warnedTypes.has(type) || payload.includes(id) || hasIdBesideBody(delivery)) return;
  const { eventId } = Object(JSON.parse(payload)) as { readonly eventId?: unknown };
  if (!isUuid(eventId)) return;
  if (scope.eventIds.inBodies.has(eventId.toLowerCase())) {
    warnedTypes.add(type);
    log.warn(
      `'${type}' has the 'eventId' of another message of its scope, so an inbox takes the two for one. Remove or rename that field.`,
    );
  }
  scope.eventIds.inBodies.add(eventId.toLowerCase());
}

/** Only a JSON object can take the id, and not every bus has a header for it. */
export function warnOfMissingId({ id, type, payload, delivery }: OutboxRow & { readonly delivery: string }): void {
  if (
    warnedTypes.has(type) ||
    /^\s*"?\s*\{/.test(payload) ||
    payload.includes(id) ||
    delivery.includes(id) ||
    hasIdBesideBody(delivery)
  )
    return;
  warnedTypes.add(type);
  log.warn(
    `'${type}' is not a JSON object and carries no event id, so no inbox can drop the relay's copy. Send an object.`,
  );
}

/** A stream entry has its fields in a list among the options. `keyOrder` names only the fields of the body. */
function hasIdBesideBody(delivery: string): boolean {
  if (delivery.includes('"eventId":')) return true;
  const { options = {} } = JSON.parse(delivery) as { readonly options?: object };
  return JSON.stringify(options).includes('"eventId"');
}
