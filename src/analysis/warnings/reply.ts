import { applies } from '../../core/heuristic.js';
import type { Warning } from '../../core/warning.js';
import { REPLY_TOPIC } from '../heuristics/warnings.js';
import { findOriginsAlong, listArguments } from './origins.js';
import { cite, encloses, listSubscribersAround, type Site } from './site.js';

const MQTT = 'mqtt';

/** Recognises the answer to a device. MQTT 3 has no reply address, so the topic is built from the device's message. */
export function findReply(site: Site): Warning | null {
  const { state, calls, finding } = site;
  const [topic] = listArguments(calls.at(-1) ?? calls[0]);
  if (finding.publish.bus !== MQTT || topic === undefined || finding.publish.destination?.includes('${}') !== true)
    return null;
  const handlers = listSubscribersAround(site).filter(({ bus }) => bus === MQTT);
  const isFromMessage = findOriginsAlong(state.program, calls, { args: [topic] }).variables.some(({ parameter }) =>
    handlers.some(({ span }) => span.file === parameter?.file && encloses(span, parameter.of)),
  );
  const { destination } = finding.publish;
  if (!isFromMessage || !applies(REPLY_TOPIC, destination, state.disabledHeuristics)) return null;
  const { file, line } = cite(site, topic);
  return {
    reason: 'reply',
    text: `The message answers a device: its topic is built from the MQTT message being handled, and '${destination}' is named like a reply.`,
    file,
    line,
    heuristic: REPLY_TOPIC.id,
  };
}
