/** Takes the runtime's log lines. The loggers of pino, winston and Nest fit, and so does `console`. */
export interface Logger {
  warn(message: string): unknown;
  error(message: string): unknown;
}

/** One for the process: a shared library has a copy of this file. */
const loggerKey = Symbol.for('outboxify.logger.v1');
const shared = globalThis as unknown as { [loggerKey]?: Logger };

/** Sends all of the runtime's lines to this logger. The default is `console`. */
export function setLogger(logger: Logger): void {
  shared[loggerKey] = logger;
}

/** Each line is one string, and begins with `outbox:`. */
export const log: Logger = {
  warn: (text) => (shared[loggerKey] ?? console).warn(`outbox: ${text}`),
  error: (text) => (shared[loggerKey] ?? console).error(`outbox: ${text}`),
};
