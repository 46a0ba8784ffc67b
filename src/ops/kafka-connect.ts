import { ToolError, UsageError } from '../core/errors.js';

/** A connector as Kafka Connect knows it. */
export interface Connector {
  readonly name: string;
  /** Address of Kafka Connect, with user and password where it asks for them. */
  readonly connect: string;
}

/** A place in a binary log: its file, and the bytes before it there. */
export interface LogPosition {
  readonly file: string;
  readonly pos: number;
}

/** Whether connector and task run; null: Kafka Connect has no such connector. */
export async function isRunning(connector: Connector): Promise<boolean | null> {
  const status = await ask<{ readonly connector: State; readonly tasks: readonly State[] }>(connector, 'status');
  return status === null
    ? null
    : status.tasks.length > 0 && [status.connector, ...status.tasks].every(({ state }) => state === 'RUNNING');
}

/** How far Debezium has read a binary log, as Kafka Connect has kept it; null: nothing is kept yet. */
export async function readPosition(connector: Connector): Promise<LogPosition | null> {
  const answer = await ask<{ readonly offsets: readonly { readonly offset: LogPosition | null }[] }>(
    connector,
    'offsets',
  );
  if (answer === null)
    throw new ToolError(`Kafka Connect does not tell the offsets of '${connector.name}'.`, {
      code: 'connect-too-old',
      hint: 'It does so from Kafka 3.6 on.',
    });
  return answer.offsets[0]?.offset ?? null;
}

interface State {
  readonly state: string;
}

/** Null: there is no such thing. */
async function ask<Answer>({ name, connect }: Connector, what: string): Promise<Answer | null> {
  const { origin, pathname, username, password, host } = addressOf(connect);
  const headers: Record<string, string> =
    username === ''
      ? {}
      : {
          authorization: `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString('base64')}`,
        };
  try {
    const response = await fetch(
      `${origin}${pathname.replace(/\/$/, '')}/connectors/${encodeURIComponent(name)}/${what}`,
      { headers, signal: AbortSignal.timeout(10_000) },
    );
    if (response.status === 404) return null;
    if (!response.ok) throw new Error(`it answered ${response.status}`);
    return (await response.json()) as Answer;
  } catch (error) {
    const { message, cause } = error as Error;
    throw new ToolError(
      `Kafka Connect at '${host}' can't be asked: ${cause instanceof Error ? cause.message : message}.`,
      {
        code: 'connect-unreachable',
        hint: "Correct the address that '--connect' gives, or see whether Kafka Connect runs.",
      },
    );
  }
}

function addressOf(connect: string): URL {
  if (/^https?:/.test(connect) && URL.canParse(connect)) return new URL(connect);
  throw new UsageError('The address of Kafka Connect is no URL.', {
    code: 'bad-connect-url',
    hint: "Give it as '--connect http://localhost:8083'.",
  });
}
