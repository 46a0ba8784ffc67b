import { format } from 'util';

export type LogFields = Readonly<Record<string, unknown>>;
export type Log = (level: 'info' | 'warn' | 'error', event: string, fields?: LogFields) => void;

/** One JSON object per line on standard output. */
export const jsonLog: Log = (level, event, fields = {}) => {
  process.stdout.write(
    `${JSON.stringify({ time: new Date().toISOString(), level, event: `outbox-relay.${event}`, ...fields })}\n`,
  );
};

/**
 * Makes lines of the log of what libraries print by the console: some have no other way to say something. Of an error it takes
 * the stack alone: beside it, there may be an address with its password.
 */
export function logConsole(): void {
  for (const [method, level] of [
    ['debug', 'info'],
    ['log', 'info'],
    ['info', 'info'],
    ['warn', 'warn'],
    ['error', 'error'],
  ] as const) {
    console[method] = (...words: unknown[]) => {
      jsonLog(level, 'printed', { text: format(...words.map((word) => (word instanceof Error ? word.stack : word))) });
    };
  }
}
