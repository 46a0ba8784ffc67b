// Keeps one AWS client for each region, for the relay's publishers.

export interface Address<Client> {
  readonly client: Client;
  /** The queue, topic or bus. */
  readonly target: string;
  readonly destination: string;
}

/** The clients of one AWS service, by region. A row goes to the region of the client that the service called. */
export class RegionalClients<Client extends { destroy(): void }> {
  private readonly clients = new Map<string | undefined, Client>();

  private readonly make: (config: { readonly region?: string }) => Client;

  constructor(make: (config: { readonly region?: string }) => Client) {
    this.make = make;
  }

  /** Without a region, it returns the client for the relay's own. */
  private get(region: string | undefined): Client {
    // The region becomes a part of the host's name.
    if (region !== undefined && !/^[a-z\d-]{1,63}$/i.test(region)) throw new TypeError(`'${region}' is not a region`);
    const client = this.clients.get(region) ?? this.make(region === undefined ? {} : { region });
    this.clients.set(region, client);
    return client;
  }

  /** Returns where a message goes. `destination` tells which messages can share a request. */
  addressOf(target: string, region?: string): Address<Client> {
    return { client: this.get(region), target, destination: `${region ?? ''} ${target}` };
  }

  destroy(): void {
    this.clients.forEach((client) => client.destroy());
  }
}
