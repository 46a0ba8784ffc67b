// Reads and edits what recovery's settings say of the relay, in either language.
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { formatChanges } from '../../editing/format.js';
import { planRelaySetting, readRecovery } from '../../outbox-code/node/recovery.js';
import { planRepeatSetting, readRepeatSetting } from '../../outbox-code/node/repeat-setting.js';
import {
  planRelayMode,
  planSymfonyRepeat,
  readSymfonyRecoveryMode,
  readSymfonyRepeat,
} from '../../outbox-code/symfony/recovery.js';
import { chain, withChanges } from '../../workspace/changes.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';

/** The events that arrive a second time at dual-publish. An entry is a route's type, or `type#job`. */
export type Repeat = 'all' | readonly string[];

/** Only recovery knows whether a direct publish is still under way. */
export function canChooseRepeats(workspace: Workspace, service: ServiceConfig): boolean {
  return platformOf(service) === 'symfony'
    ? readSymfonyRecoveryMode(workspace, service) !== 'none'
    : readRecovery(workspace, service) !== null;
}

/** Returns what the service's relay repeats, or what a new one would. */
export function readRepeat(workspace: Workspace, service: ServiceConfig, hasRelay: boolean): Repeat {
  if (!canChooseRepeats(workspace, service)) return 'all';
  if (!hasRelay) return [];
  return (platformOf(service) === 'symfony' ? readSymfonyRepeat : readRepeatSetting)(workspace, service) ?? 'all';
}

export async function planRelaySettings(
  workspace: Workspace,
  service: ServiceConfig,
  { relay, repeat }: { readonly relay: 'inside' | 'process'; readonly repeat: Repeat },
): Promise<readonly Change[]> {
  const isSymfony = platformOf(service) === 'symfony';
  const placed = isSymfony ? planRelayMode(workspace, service) : planRelaySetting(workspace, service, relay);
  if (repeat === 'all') return placed;
  const listed = (isSymfony ? planSymfonyRepeat : planRepeatSetting)(withChanges(workspace, placed), service, repeat);
  return formatChanges(workspace, chain(placed, listed));
}
