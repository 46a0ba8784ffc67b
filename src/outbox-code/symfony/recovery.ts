import { withLineEndsOf } from '../../core/line-ends.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { classFile, readClass, type Placed } from '../common/php-layout.js';
import { usesBundle } from '../../workspace/bundle.js';
import { planBundleOptions, readBundleOptions } from '../common/bundle-config.js';
import { hasSymfonyCode } from '../common/php-application.js';

type Reader = Pick<Workspace, 'read' | 'files'>;

const SETTINGS = 'RecoverySettings.php';
const MODE = /^([\t ]*(?:\w+\s+)*const\s+(?:string\s+)?MODE\s*=\s*)([^;]*)/m;
const REPEAT = /^([\t ]*(?:\w+\s+)*const\s+(?:array\s+)?REPEAT\s*=\s*)([^;]*)/m;

/** Returns what the service's workers do with its outbox. Like the runtime, it takes any other word for `recover`. */
export function readSymfonyRecoveryMode(workspace: Reader, service: Placed): 'none' | 'recover' | 'relay' {
  if (usesBundle(service)) {
    const { mode } = readBundleOptions(workspace, service);
    if (mode === null || !hasSymfonyCode(workspace, service, 'outbox')) return 'none';
    return mode === 'relay' ? 'relay' : 'recover';
  }
  const text = readClass(workspace, service, SETTINGS);
  if (text === null) return 'none';
  return /^['"]relay['"]/.test(MODE.exec(text)?.[2] ?? '') ? 'relay' : 'recover';
}

/** Whether the outbox has rows from before recovery. */
export function needsSymfonyCutOver(workspace: Reader, service: Placed): boolean {
  if (usesBundle(service)) return readBundleOptions(workspace, service)['needs_cut_over'] === true;
  return /^[\t ]*(?:\w+\s+)+NEEDS_CUT_OVER\s*=\s*true\b/m.test(readClass(workspace, service, SETTINGS) ?? '');
}

/** Whether something sends every stored message: a relay of its own, or recovery in the mode `relay`. */
export function hasSymfonyRelay(workspace: Reader, service: Placed): boolean {
  const mode = readSymfonyRecoveryMode(workspace, service);
  return mode === 'none' ? readClass(workspace, service, 'Relay/Relay.php') !== null : mode === 'relay';
}

/** Returns the edit that makes the workers relay too. */
export function planRelayMode(workspace: Reader, service: Placed): readonly Change[] {
  if (readSymfonyRecoveryMode(workspace, service) !== 'recover') return [];
  if (usesBundle(service)) return planBundleOptions(workspace, service, { mode: 'relay' });
  const before = readClass(workspace, service, SETTINGS) ?? '';
  return [{ file: classFile(service, SETTINGS), before, after: before.replace(MODE, "$1'relay'") }];
}

/** Returns null if `REPEAT` is missing, or is not a list of full class names. Any message may then be repeated. */
export function readSymfonyRepeat(workspace: Reader, service: Placed): readonly string[] | null {
  if (usesBundle(service)) {
    const { repeat }: Record<string, unknown> = { repeat: [], ...readBundleOptions(workspace, service) };
    return Array.isArray(repeat) ? repeat.map((name) => String(name).replace(/^\\/, '')) : null;
  }
  const list = REPEAT.exec(readClass(workspace, service, SETTINGS) ?? '')?.[2];
  if (list === undefined) return null;
  const entries = list.split(/[\s,[\]]+/).filter((entry) => entry !== '');
  const classes = entries.flatMap((entry) => /^\\(.+)::class$/.exec(entry)?.[1] ?? []);
  return classes.length === entries.length ? classes : null;
}

export function planSymfonyRepeat(workspace: Reader, service: Placed, classes: readonly string[]): readonly Change[] {
  if (usesBundle(service)) return planBundleOptions(workspace, service, { repeat: classes });
  const before = readClass(workspace, service, SETTINGS);
  if (before === null || readSymfonyRepeat(workspace, service)?.join() === classes.join()) return [];
  const lines = classes.map((name) => `        \\${name}::class,\n`);
  const list = withLineEndsOf(before, classes.length === 0 ? '[]' : `[\n${lines.join('')}    ]`);
  const about = 'Sent a second time. Without this constant, the relay repeats every message.';
  const added = withLineEndsOf(before, `    public const REPEAT = []; // ${about}\n}`);
  const declared = REPEAT.test(before) ? before : before.replace(/\}(?=[^}]*$)/, added);
  const after = declared.replace(REPEAT, (_, start: string) => start + list);
  return [{ file: classFile(service, SETTINGS), before, after }];
}
