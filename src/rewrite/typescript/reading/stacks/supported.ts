/**
 * Tells from the language, bus and ORM of a finding or subscriber whether a codemod exists for it, without planning a
 * rewrite.
 */
import { ormRewriters } from '../../../../adapters/orms.js';
import { adapters } from '../../../../adapters/registry.js';
import {
  isNotification,
  OUTBOX,
  type Finding,
  type Publish,
  type Subscriber,
  type Write,
} from '../../../../core/finding.js';
import { isPhp } from '../../../engine/languages.js';
import { findHookObstacle } from '../../../engine/php-hooks.js';
import { capturedBuses } from './buses.js';
import { repeatedBuses } from './repeated-clients.js';

const knownBuses: ReadonlySet<string> = new Set(
  adapters.flatMap(({ effects = [] }) => effects.flatMap((effect) => (effect.effect === 'publish' ? effect.bus : []))),
);

/** Whether a publish goes through a package or wrapper that no adapter knows. */
export function isOfPackage({ bus, transport }: Publish): boolean {
  return (transport === 'unknown' || transport === 'broker') && bus !== OUTBOX && !knownBuses.has(bus);
}

/**
 * True for a broker's client that the scan knows, and that can be captured only at a function of the project around it.
 */
export function needsWrapper({ bus, transport, route }: Publish): boolean {
  if (transport !== 'broker' || route.transport !== 'unknown') return false;
  return knownBuses.has(bus) && !capturedBuses.has(bus) && !repeatedBuses.test(bus);
}

/**
 * Whether codemods exist for the language and the libraries of a finding. Whether one accepts the handler, only a
 * preview tells.
 */
export function hasCodemod(finding: Finding): boolean {
  const { handler, publish, writes } = finding;
  if (isPhp(handler.file))
    return publish.bus !== OUTBOX && !isNotification(publish) && findHookObstacle(finding) === null;
  const isCapturable =
    capturedBuses.has(publish.bus) ||
    repeatedBuses.test(publish.bus) ||
    isOfPackage(publish) ||
    (needsWrapper(publish) && (publish.path.length > 0 || publish.awaited)) ||
    publish.route.transport !== 'unknown';
  const isEnlistable = ({ orm }: Write): boolean =>
    ormRewriters.some(({ id, modules }) => [id, ...modules].some((name) => name.replace(/2$/, '') === orm));
  return isCapturable && writes.every(isEnlistable);
}

/** Whether a codemod exists that may give a subscriber its inbox. */
export function hasInboxCodemod({ bus }: Subscriber): boolean {
  return bus === 'messenger' || capturedBuses.has(bus);
}
