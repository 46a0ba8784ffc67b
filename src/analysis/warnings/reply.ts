import type { Finding } from '../../core/finding.js';
import { applies } from '../../core/heuristic.js';
import { isSameSpan } from '../../core/place.js';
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
  const named = [finding, ...listCopies(site)].find(({ publish }) =>
    applies(REPLY_TOPIC, publish.destination ?? '', state.disabledHeuristics),
  );
  if (!isFromMessage || named === undefined) return null;
  const { file, line } = cite(site, topic);
  const name = `'${named.publish.destination ?? ''}'`;
  const evidence = named === finding ? `${name} is named like a reply` : `the same body also goes to ${name}`;
  return {
    reason: 'reply',
    text: `The message answers a device: its topic is built from the MQTT message being handled, and ${evidence}.`,
    file,
    line,
    heuristic: REPLY_TOPIC.id,
  };
}

/** Returns the handler's findings that send the same expression to a topic that is not fixed. */
function listCopies({ finding, findings, textOf }: Site): readonly Finding[] {
  const bodyOf = ({ publish: { message } }: Finding): string | null => (message === null ? null : textOf(message.span));
  const body = bodyOf(finding);
  return findings.filter(
    (other) =>
      isSameSpan(other.handler.span, finding.handler.span) &&
      other.publish.destination?.includes('${}') === true &&
      body !== null &&
      bodyOf(other) === body,
  );
}
