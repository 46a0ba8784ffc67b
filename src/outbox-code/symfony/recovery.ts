// Reads and edits the bundle's options for recovery and the relay.
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { planBundleOptions, readBundleOptions } from '../common/bundle-config.js';
import { hasSymfonyCode } from '../common/php-application.js';
import type { Placed } from '../common/php-layout.js';

type Reader = Pick<Workspace, 'read' | 'files'>;

/** Returns what the service's workers do with its outbox. Like the runtime, it takes any other word for `recover`. */
export function readSymfonyRecoveryMode(workspace: Reader, service: Placed): 'none' | 'recover' | 'relay' {
  const { mode } = readBundleOptions(workspace, service);
  if (mode === null || !hasSymfonyCode(workspace, service, 'outbox')) return 'none';
  return mode === 'relay' ? 'relay' : 'recover';
}

/** Whether the outbox has rows from before recovery. */
export function needsSymfonyCutOver(workspace: Reader, service: Placed): boolean {
  return readBundleOptions(workspace, service)['needs_cut_over'] === true;
}

/** Whether something sends every stored message: a relay of its own, or recovery in the mode `relay`. */
export function hasSymfonyRelay(workspace: Reader, service: Placed): boolean {
  return hasSymfonyCode(workspace, service, 'outbox') && readSymfonyRecoveryMode(workspace, service) !== 'recover';
}

/** Returns the edit that makes the workers relay too. */
export function planRelayMode(workspace: Reader, service: Placed): readonly Change[] {
  const isRecovering = readSymfonyRecoveryMode(workspace, service) === 'recover';
  return isRecovering ? planBundleOptions(workspace, service, { mode: 'relay' }) : [];
}

/** Returns null if `repeat` is not a list. Any message may then be repeated. */
export function readSymfonyRepeat(workspace: Reader, service: Placed): readonly string[] | null {
  const { repeat }: Record<string, unknown> = { repeat: [], ...readBundleOptions(workspace, service) };
  return Array.isArray(repeat) ? repeat.map((name) => String(name).replace(/^\\/, '')) : null;
}

export function planSymfonyRepeat(workspace: Reader, service: Placed, classes: readonly string[]): readonly Change[] {
  return planBundleOptions(workspace, service, { repeat: classes });
}
