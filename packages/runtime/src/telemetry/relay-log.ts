// The relay's log, which has one JSON object per line.

import { format } from 'util';
import { describeError, withoutCredentials } from '../common/error-text.js';
import { hasLogger, writeLine } from './logger.js';

export type LogFields = Readonly<Record<string, unknown>>;
/** A function that receives the relay's log entries: a level, an event id and further fields. */
export type Log = (level: 'info' | 'warn' | 'error', event: string, fields?: LogFields) => void;

/** The relay's default log. It writes one JSON object per line, to the logger from `setLogger` or else to standard output. */
export const jsonLog: Log = (level, event, fields = {}) => {
  if (hasLogger()) writeLine(level, toJson({ event: `outbox-relay.${event}`, ...fields }));
  else print(level, event, fields);
};

/** For the line before an exit. It is always printed, because a logger may still have it in a buffer then. */
export const logBeforeExit: Log = (level, event, fields) => {
  jsonLog(level, event, fields);
  if (hasLogger()) print(level, event, fields);
};

const print: Log = (level, event, fields = {}) => {
  const line = toJson({ time: new Date().toISOString(), level, event: `outbox-relay.${event}`, ...fields });
  process.stdout.write(`${line}\n`);
};

function toJson(fields: LogFields): string {
  return JSON.stringify(fields, (_name, value: unknown) => {
    if (value instanceof Error) return describeError(value);
    return typeof value === 'string' ? withoutCredentials(value) : value;
  });
}

/** Prints what a library has logged. Of an error it takes the stack alone: its other fields may hold a password. */
function printAs(level: Parameters<Log>[0]): (...words: unknown[]) => void {
  // The service's logger may itself write to the console, so these lines must not go back to it.
  return (...words) =>
    print(level, 'printed', { text: format(...words.map((word) => (word instanceof Error ? word.stack : word))) });
}

/** Turns console output into JSON log lines, because some libraries log only to the console. */
export function logConsole(): void {
  const info = printAs('info');
  Object.assign(console, { debug: info, log: info, info, warn: printAs('warn'), error: printAs('error') });
}

/** Replaces Nest's logger in the relay's process. It drops routine lines, except those of the runtime. */
export const nestLogger = {
  log(message: unknown): void {
    if (typeof message === 'string' && message.startsWith('outbox: ')) printAs('info')(message);
  },
  warn: printAs('warn'),
  error: printAs('error'),
};
