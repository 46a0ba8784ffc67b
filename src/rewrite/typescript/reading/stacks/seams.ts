/** `BusRewriter`, which `buses.ts` fills in, describes a broker's client to the rewrite. */

/** An argument of a call, or a property below it. */
export type ArgumentPath = readonly [index: number, ...properties: string[]];

/**
 * What the rewrite needs to know about a broker's client. Its counterpart at run time is a file in
 * the runtime's `brokers/`.
 */
export interface BusRewriter {
  /** `module:Type` of the client, as the adapters name it. */
  readonly client: RegExp;
  /**
   * The methods that publish, each with the place of its destination: `[0, 'topic']` for `send({ topic })`. 'client'
   * means that the client was created for one destination, and null that it is not read from the source.
   */
  readonly methods: Readonly<Record<string, ArgumentPath | 'client' | null>>;
  readonly transport: string;
  /** The file in `buses/`, without extension, and its export. */
  readonly file: string;
  readonly name: string;
  /** False if a publish returns at once and throws its error. */
  readonly isAsync: boolean;
  /** The runtime reads settings from the client, so it has to exist when the message is captured. */
  readonly needsClient?: boolean;
  /** The relay finds the client by its injection token. */
  readonly needsToken?: boolean;
  /**
   * What the stand-in for the broker's answer is, if it is never null. A `job` has the id and the name that the real
   * one gets.
   */
  readonly answer?: 'job' | 'truthy';
  /** A publish returns a request, which only its `promise()` sends. */
  readonly isRequest?: boolean;
  /** The bus keeps nothing for a subscriber that is not connected. */
  readonly isFleeting?: boolean;
}
