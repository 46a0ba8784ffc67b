/** How `payload` holds the body: a JSON value as it is, a string as a JSON string, or bytes as a JSON string in base64. */
export type Encoding = 'json' | 'text' | 'base64';

/** The `delivery` column: what the publish said about one message, besides its body. */
export interface Delivery {
  /** Topic, exchange, queue, channel, subject or pattern. The row's route has to allow it. */
  readonly destination: string;
  /** Routing key or job name. */
  readonly name?: string;
  /** Partition key, ordering key or message group. */
  readonly key?: string;
  readonly headers?: Readonly<Record<string, unknown>>;
  /** The remaining options of the client's call. */
  readonly options?: Readonly<Record<string, unknown>>;
  /** When a delayed message is due, in milliseconds since 1970: the delay counts from the original publish. */
  readonly dueAt?: number;
  readonly encoding: Encoding;
}

/** A message type whose rows carry their own delivery. Each has a file in `routes/`. */
export interface CapturedRoute {
  readonly type: string;
  readonly transport: string;
  /** Where a row of this type may go. `*` stands for any text. */
  readonly destinations: readonly string[];
  /** The injection token of Nest's ClientProxy. */
  readonly client?: string | symbol | (abstract new (...args: never[]) => unknown);
}

/** Whether a route lets its rows go to a destination. */
export function allows({ destinations }: CapturedRoute, destination: string): boolean {
  return destinations.some((pattern) => {
    const parts = pattern.split('*').map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, '\\$&'));
    return new RegExp(`^${parts.join('[^]*')}$`).test(destination);
  });
}
