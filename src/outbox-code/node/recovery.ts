// A Node service starts recovery in its entry, or in a file `recovery` whose `recoverOnce` the entry exports.
import type { ServiceConfig } from '../../core/config.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import { findEntry, isExported } from '../../workspace/entry.js';
import { pathInLayout, type Layout } from '../../workspace/layout.js';
import type { Change } from '../../workspace/sink.js';
import { findTsconfig } from '../../workspace/tsconfig.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import type { Exported } from './entry.js';
import { findCodeFile } from '../common/language.js';
import { specifierInLayout } from './layout.js';

/** The options of `startRecovery`. */
export interface Recovery {
  /** Where the relay runs. With `none`, only rows whose send was never confirmed are sent. */
  readonly relay: 'none' | 'inside' | 'process';
  /** The outbox has rows from before recovery. */
  readonly needsCutOver: boolean;
}

export const recoveryExport: Exported = { stem: 'recover-with', names: ['recoverWith'] };

const ABOUT = [
  '// Sends the events that were stored but never sent, as after a crash.',
  '// OUTBOX_RECOVERY=off turns that off. A cron job can call recoverOnce().',
  '// Optional later steps, such as `outboxify relay`, set the options.',
];
const START = "startRecovery({ relay: 'none' });";

const RELAY = /(\brelay:\s*['"])(\w+)/;

/** Returns the file that calls `startRecovery`, or null for a service without recovery. */
export function findRecoveryFile(workspace: Pick<Workspace, 'read'>, service: Layout): string | null {
  if (isExported(workspace, service, 'recoverOnce')) return findCodeFile(workspace, service, 'recovery');
  const entry = findEntry(workspace, service);
  return entry !== null && /^[^/\n]*\bstartRecovery\(/m.test(workspace.read(entry) ?? '') ? entry : null;
}

/** Returns null for a service without recovery. */
export function readRecovery(workspace: Pick<Workspace, 'read'>, service: Layout): Recovery | null {
  const file = findRecoveryFile(workspace, service);
  if (file === null) return null;
  const text = (workspace.read(file) ?? '').replace(/^\s*\/\/.*/gm, '');
  const relay = RELAY.exec(text)?.[2];
  return {
    relay: relay === 'inside' || relay === 'process' ? relay : 'none',
    needsCutOver: /\bneedsCutOver:\s*true\b/.test(text),
  };
}

/** Returns the edit that lets recovery purge the inbox. */
export function planInboxDays(workspace: Workspace, service: Layout, days: number): readonly Change[] {
  const file = findRecoveryFile(workspace, service);
  const before = file === null ? null : workspace.read(file);
  if (file === null || before === null || /\binboxDays\b/.test(before)) return [];
  const after = before.replace(/\brelay:\s*['"]\w+['"]/, `$&, inboxDays: ${days}`);
  return after === before ? [] : [{ file, before, after }];
}

/** Returns the edit that says where the relay runs. */
export function planRelaySetting(workspace: Workspace, service: Layout, relay: Recovery['relay']): readonly Change[] {
  const file = findRecoveryFile(workspace, service);
  const before = file === null ? null : workspace.read(file);
  const after = before?.replace(RELAY, `$1${relay}`) ?? null;
  return file === null || after === before ? [] : [{ file, before, after }];
}

/** Returns the change after which a service's entry starts recovery. */
export function planRecoveryStart(workspace: Workspace, service: ServiceConfig): readonly Change[] {
  const file = findEntry(workspace, service);
  if (file === null || findRecoveryFile(workspace, service) !== null) return [];
  const before = workspace.read(file) ?? '';
  const style = codeStyleOf(workspace, service);
  const from = specifierInLayout(style, file, pathInLayout(service, 'recovery/start'));
  const needsType =
    file.endsWith('.ts') && findTsconfig(workspace, service.outbox)?.options.isolatedDeclarations === true;
  const type = needsType ? ': () => Promise<number>' : '';
  const lines =
    style.language === 'cjs'
      ? [`const { startRecovery } = require('${from}');`, '', ...ABOUT, `exports.recoverOnce = ${START}`]
      : [`import { startRecovery } from '${from}';`, '', ...ABOUT, `export const recoverOnce${type} = ${START}`];
  const settings = /^.*runtime-settings.*\n/m.exec(before);
  const at = settings === null ? 0 : settings.index + settings[0].length;
  const quoted = lines.join('\n').replaceAll("'", settings?.[0].includes('"') === true ? '"' : "'");
  const code = settings?.[0].includes(';') === false ? quoted.replace(/;$/gm, '') : quoted;
  return [{ file, before, after: before.slice(0, at) + withLineEndsOf(before, `${code}\n`) + before.slice(at) }];
}
