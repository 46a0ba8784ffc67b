import { BrokerFault, reasonOf, within } from './publisher.js';

const connectTimeoutMs = 5_000;

/** How a client comes and goes. */
export interface ClientSteps<Client> {
  readonly make: () => Client | Promise<Client>;
  /** Resolves when the client can be used; without it, it can be at once. */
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

  /** Rejects with a `BrokerFault` when there is none to be had. */
  async get(): Promise<Client> {
    const opening = (this.opening ??= this.open());
    try {
      return await opening;
    } catch (error) {
      if (this.opening === opening) this.opening = null;
      throw new BrokerFault(reasonOf(error));
    }
  }

  /** One that stopped answering is left behind, not waited for. */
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
