// Opens, caches and reopens a connection of the relay to a broker.

import { BrokerFault, reasonOf, within } from './publisher.js';

const connectTimeoutMs = 5_000;

/** How to create, connect and close a client. */
export interface ClientSteps<Client> {
  readonly make: () => Client | Promise<Client>;
  /** Resolves when the client is ready. Leave it out for a client that is ready at once. */
  readonly connect?: (client: Client) => Promise<unknown>;
  readonly end: (client: Client) => unknown;
}

/** The connection of a publisher: opened when it is first needed, and afresh after it failed or was dropped. */
export class Connection<Client> {
  private opening: Promise<Client> | null = null;

  private readonly steps: ClientSteps<Client>;

  constructor(steps: ClientSteps<Client>) {
    this.steps = steps;
  }

  /** Returns the connected client. Rejects with a `BrokerFault` if it cannot connect. */
  async get(): Promise<Client> {
    const opening = (this.opening ??= this.open());
    try {
      return await opening;
    } catch (error) {
      if (this.opening === opening) this.opening = null;
      throw new BrokerFault(reasonOf(error));
    }
  }

  /** Does not wait for the connection to close, because it may have stopped responding. */
  drop(): Promise<void> {
    void this.close();
    return Promise.resolve();
  }

  async close(): Promise<void> {
    const { opening } = this;
    this.opening = null;
    if (opening !== null) await this.end(opening);
  }

  private async open(): Promise<Client> {
    const created = Promise.resolve().then(() => this.steps.make());
    try {
      await within(
        connectTimeoutMs,
        created.then((client) => this.steps.connect?.(client)),
        'connecting to the broker',
      );
    } catch (error) {
      void this.end(created);
      throw error;
    }
    return created;
  }

  private async end(client: Promise<Client>): Promise<void> {
    await within(
      connectTimeoutMs,
      client.then((open) => this.steps.end(open)),
      'closing the connection',
    ).catch((): undefined => undefined);
  }
}
