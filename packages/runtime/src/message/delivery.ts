/// <reference lib="es2020" />
// The format of the `delivery` column, which says where and how a captured message is sent, and the route that allows
// it.

/**
 * How `payload` holds the body: a JSON object or array as it is, text as a JSON string, or bytes as a JSON string in base64.
 * `none` is a message without a body, such as a Kafka tombstone.
 */
export type Encoding = 'json' | 'text' | 'base64' | 'none';

/** Stands in `headers` and `options` for a value that a JSON column would change or refuse. */
export type Escaped =
  | { readonly '@': 'bytes' | 'utf16' | 'date' | 'number' | 'bigint'; readonly value: string }
  | { readonly '@': 'entries'; readonly value: readonly (readonly [unknown, unknown])[] };

/** The broker that a client is configured for. It never holds credentials. */
export interface BrokerServer {
  /** `host:port`, several of them with commas between, or the path of a socket. */
  readonly address?: string;
  /** Of Redis. */
  readonly database?: number;
  /** Of RabbitMQ, if the client tells. */
  readonly virtualHost?: string;
}

/** Whether a row committed with a write. `outboxify status` reads it, and no message has it. */
export interface CommitNote {
  /** `file:line:column` of the handler's scope. */
  readonly scope: string;
  /** The name of the function that opened the scope, if it has one. */
  readonly caller: string;
  /** Why the write committed earlier, or `no-write`. Missing if the row committed with a write. */
  readonly reason?: string;
  /** `file:line:column` of the call that caused that commit, if it is known. */
  readonly at?: string;
}

/** The content of the `delivery` column: a captured message's destination, key, headers and options. */
export interface Delivery {
  /** Topic, exchange, queue, channel, subject or pattern. The row's route has to allow it. */
  readonly destination: string;
  /** What the client puts before the destination in the keys of Redis. */
  readonly prefix?: string;
  /** Where the service's client sent it, if the client tells. Recovery and the relay send it nowhere else. */
  readonly server?: BrokerServer;
  /** The region of the service's AWS client. The relay sends to that one. */
  readonly region?: string;
  /** The project of the service's Pub/Sub client, in which a topic's short name counts. */
  readonly project?: string;
  /** Routing key, job name or detail type. */
  readonly name?: string;
  /** Partition key, ordering key or message group. */
  readonly key?: string;
  /** Set if the key is binary. */
  readonly keyEncoding?: 'base64';
  /** The message's headers or attributes. */
  readonly headers?: Readonly<Record<string, unknown>>;
  /** The remaining options of the client's call. */
  readonly options?: Readonly<Record<string, unknown>>;
  /** When a delayed message is due, in milliseconds since 1970: the delay counts from the original publish. */
  readonly dueAt?: number;
  /** When it was published, in milliseconds since 1970. Set if its deduplication id is the hash of its body. */
  readonly hashedAt?: number;
  /** How the `payload` column holds the body. */
  readonly encoding: Encoding;
  /** For `json`: the keys of each kind of object in the body, in their order. The body had no spacing. */
  readonly keyOrder?: readonly (readonly string[])[];
  /** The request's trace context and baggage, as OpenTelemetry's propagators write them. */
  readonly trace?: Readonly<Record<string, string>>;
  /** The output of a Nest client's custom serializer. `payload` has its input. */
  readonly serialized?: object;
  /** For a client that serializes the body itself: set if it was given a string or a Buffer, not a value to write as JSON. */
  readonly given?: 'string' | 'buffer';
  /** Added at the insert, as the last field. */
  readonly commitNote?: CommitNote;
}

/** Resolves an injection token of a Nest application. */
export type FindDependency = <T = unknown>(token: string | symbol | (NewableFunction & { readonly prototype: T })) => T;

/**
 * Declares a type of captured message, and the destinations to which recovery or the relay may send it. Each has a file
 * in `routes/`.
 */
export interface CapturedRoute {
  /** The message type, which is stored in each row. */
  readonly type: string;
  /** The kind of broker, such as `kafka`. */
  readonly transport: string;
  /** Where a row of this type may go. `*` stands for any text. */
  readonly destinations: readonly string[];
  /** Names a publisher that `onConnection` marks in `relay/publishers.ts`. Without it, the transport's usual one is used. */
  readonly connection?: string;
  /** The injection token of Nest's ClientProxy. */
  readonly client?: string | symbol | (NewableFunction & { readonly prototype: unknown });
  /** Returns the object whose method the transport 'call' repeats, or a ClientProxy that has no token. */
  readonly findClient?: (find: FindDependency) => unknown;
  /** RabbitMQ: with `mandatory: false`, a message that no queue takes is dropped. By default it counts as a failure. */
  readonly options?: { readonly mandatory?: boolean };
}

/** Whether a route lets its rows go to a destination. */
export function allows({ destinations }: CapturedRoute, destination: string): boolean {
  return destinations.some((pattern) => {
    if (!pattern.includes('*')) return pattern === destination;
    const parts = pattern.split('*').map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, '\\$&'));
    return new RegExp(`^${parts.join('[^]*')}$`).test(destination);
  });
}
