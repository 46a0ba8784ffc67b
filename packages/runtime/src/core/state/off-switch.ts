// Reads `OUTBOX_SCOPES`, with which an operator switches scopes off without changing code.

import { processWide } from '../../common/process-wide.js';
import { log } from '../../telemetry/logger.js';
import { addToCounter } from '../../telemetry/scope-metrics.js';

/** `types` is null if all scopes are off. */
const setting = processWide<{ text: string; types: readonly string[] | null }>('scopeSwitch', { text: '', types: [] });

const loggedScopes = new Set<string>();

/** Reads `OUTBOX_SCOPES`, and logs a new value. A service may load its `.env` file after this module, so each scope calls it. */
function readSetting(): void {
  const text = process.env['OUTBOX_SCOPES'] ?? setting.text;
  if (text === setting.text) return;
  const [, word = '', list] = /^\s*(\w*)\s*(?::(.*[^\s,].*))?\s*$/.exec(text) ?? ['', 'invalid'];
  const saysOff = word.toLowerCase() === 'off';
  setting.text = text;
  setting.types = saysOff ? (list?.split(',').map((type) => type.trim()) ?? null) : [];
  if (saysOff)
    log.warn(
      `OUTBOX_SCOPES switches off ${list === undefined ? 'all scopes' : `any scope with a route of the type ${list.trim()}`}. Their handlers send without the outbox, so a crash can lose an event.`,
    );
  else if (!/^\s*(?:on)?\s*$/i.test(text))
    log.error(`OUTBOX_SCOPES is '${text}', so scopes stay on. Use 'on', 'off' or 'off:<type>,<type>'.`);
}

readSetting();

export function areAllSwitchedOff(): boolean {
  readSetting();
  return setting.types === null;
}

/** Whether `OUTBOX_SCOPES` switches off a scope with these events. */
export function isOff(events: readonly { readonly type: string }[]): boolean {
  readSetting();
  const { types } = setting;
  return types === null || events.some(({ type }) => types.includes(type));
}

/** Returns true, and counts the call, if `OUTBOX_SCOPES` switches off a scope with these events. */
export function isSwitchedOff(events: readonly { readonly type: string }[]): boolean {
  const isScopeOff = isOff(events);
  const { types } = setting;
  if (types?.length === 0) return false;
  const own = events.map(({ type }) => type);
  // A mistyped name shows only in this way, since no list of all types exists here.
  const line = `the scope of '${own.join("', '")}' ${isScopeOff ? 'is off' : 'stays on'}.`;
  if (types !== null && !loggedScopes.has(line)) {
    loggedScopes.add(line);
    log.warn(line);
  }
  if (!isScopeOff) return false;
  const help = 'Calls that ran without their scope because of OUTBOX_SCOPES.';
  addToCounter('outbox_scopes_off_total', help, { scope: own[0] ?? 'unnamed' }, 1);
  return true;
}
