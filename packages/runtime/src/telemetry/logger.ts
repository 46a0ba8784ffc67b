import { describeError, withoutCredentials } from '../common/error-text.js';

/** Takes the runtime's log lines. The loggers of pino, winston and Nest fit, and so does `console`. */
export interface Logger {
  /** Receives warnings, such as the start of a broker outage. */
  warn(message: string): unknown;
  /** Receives errors, such as a message that could not be stored. */
  error(message: string): unknown;
  /** Takes the relay's routine lines. Without it they go to `log`, as Nest names this method, or else nowhere. */
  info?(message: string): unknown;
}

export type Level = keyof Logger;

/** One for the process: each service in it may have its own instance of this file. */
const loggerKey = Symbol.for('outboxify.logger.v1');
const shared = globalThis as unknown as { [loggerKey]?: Logger };

/**
 * Sends all of the runtime's lines to this logger, for the whole process. The default is `console`, which also gets a line
 * for which the logger throws. Lines have only an error's message, without credentials, statements or quoted values.
 */
export function setLogger(logger: Logger): void {
  shared[loggerKey] = logger;
}

/** True if the service has supplied a logger. */
export function hasLogger(): boolean {
  return Boolean(shared[loggerKey]);
}

/** Each line is one string, and begins with `outbox:`. Of an error, only its message is appended. These never throw. */
export const log = {
  warn: (text: string, error?: unknown): void => writeLine('warn', toLine(text, error)),
  error: (text: string, error?: unknown): void => writeLine('error', toLine(text, error)),
};

function toLine(text: string, error: unknown): string {
  return withoutCredentials(text) + (error === undefined ? '' : ` ${describeError(error)}`);
}

/** Writes a line that has no credentials. If the service's logger fails, the console gets the line. */
export function writeLine(level: Level, text: string): void {
  const line = `outbox: ${text}`;
  const print = (): void => tryLogger(console, level, line, (): void => undefined);
  const logger = shared[loggerKey];
  if (logger) tryLogger(logger, level, line, print);
  else print();
}

function tryLogger(logger: Logger, level: Level, line: string, onFailure: () => void): void {
  try {
    // `log` is not in the interface, because winston's takes other arguments.
    const result =
      level === 'info'
        ? (logger.info ?? (logger as { log?: Logger['warn'] }).log)?.call(logger, line)
        : logger[level](line);
    // The rejection of an async logger would end the process.
    Promise.resolve(result).catch(onFailure);
  } catch {
    onFailure();
  }
}
