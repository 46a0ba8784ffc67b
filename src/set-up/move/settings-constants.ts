// A copy of the runtime has its settings as constants. The bundle's options have the same names, in lower case.
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import type { BundleOptions } from '../../outbox-code/common/bundle-config.js';
import { parsePhpValue, withoutPhpComments, type SettingValue } from '../../outbox-code/common/php-values.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { NOTICE } from '../add-table/recovery.js';

export const SETTINGS_FILES = ['StorageSettings.php', 'OutboxSettings.php', 'RecoverySettings.php'];

const CONSTANT =
  /\bconst\s+(?:\S+\s+)?(\w+BOX_TABLE|OUTBOX_\w+_COLUMN|LEADER_LOCK|EVENT_ID_PROPERTY|SKIPPED_TRANSPORTS|MODE|REPEAT|NEEDS_CUT_OVER|KEEP_(?:SENT|INBOX)_DAYS)\s*=([^;]*)/g;

/** Returns the options with which the bundle does what the copy did, and the constants that cannot be read. */
export function readConstants(
  workspace: Workspace,
  copy: ServiceConfig,
  tables: TablesConfig,
): { readonly options: BundleOptions; readonly problems: readonly string[]; readonly notes: readonly Reason[] } {
  const options: Record<string, SettingValue> = {};
  const problems: string[] = [];
  for (const file of SETTINGS_FILES.map((name) => joinPath(copy.outbox, name))) {
    for (const [, name = '', code = ''] of withoutPhpComments(workspace.read(file) ?? '').matchAll(CONSTANT)) {
      const value = parsePhpValue(code);
      if (value === undefined)
        problems.push(
          `'${name}' in '${file}' is not a literal. Write out its value, with the full name of each class.`,
        );
      else options[name.toLowerCase()] = value;
    }
  }
  const has = (name: string): boolean => workspace.read(joinPath(copy.outbox, name)) !== null;
  if (!has('Runtime/Inbox.php')) delete options['inbox_table'];
  if (!has('Runtime/Outbox.php')) {
    delete options['outbox_table'];
    return { options, problems, notes: [] };
  }
  options['outbox_partitions'] = tables.partitions ?? null;
  if (has('RecoverySettings.php')) {
    options['mode'] = options['mode'] === 'relay' ? 'relay' : 'recover';
    // Without the constant, a relay repeats every message.
    if (options['mode'] === 'relay') options['repeat'] ??= null;
    return { options, problems, notes: [] };
  }
  if (has('Runtime/Relay/Relay.php')) return { options: { ...options, mode: null }, problems, notes: [] };
  // The bundle has no mode in which nothing sends the stored messages.
  const recovering = { ...options, mode: 'recover', needs_cut_over: true };
  return { options: recovering, problems, notes: [{ code: 'recovery', message: NOTICE }] };
}
