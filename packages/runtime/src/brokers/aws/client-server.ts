// Tells a client of AWS itself from one of an emulator, which may have a queue or topic of the same name.
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';

/** Stands for all of its endpoints. The region and the destination say the rest. */
const aws: BrokerServer = { address: 'amazonaws.com:443' };

/** By the configuration of a client of version 3, which tells its endpoint only through a promise. */
const endpoints = new WeakMap<object, { value?: unknown; readonly read: Promise<unknown> }>();

/** Undefined while a client has yet to tell its custom endpoint. */
export function awsServerOf(client: unknown): BrokerServer | undefined {
  const config = propertyOf(client, 'config');
  const isCustom = propertyOf(config, 'isCustomEndpoint');
  const endpoint =
    isCustom === true
      ? readEndpoint(config as object).value
      : isCustom === false
        ? process.env['AWS_ENDPOINT_URL'] || aws.address
        : propertyOf(propertyOf(client, 'endpoint'), 'href');
  const server = toServer(endpoint, 443);
  return /(?:^|\.)(?:amazonaws\.com(?:\.cn)?|api\.aws):\d+$/.test(server?.address ?? '') ? aws : server;
}

/** Resolves when `awsServerOf` knows the client. */
export async function learnServer(client: unknown): Promise<void> {
  const config = propertyOf(client, 'config');
  if (propertyOf(config, 'isCustomEndpoint') === true) await readEndpoint(config as object).read;
}

function readEndpoint(config: object): { readonly value?: unknown; readonly read: Promise<unknown> } {
  const known = endpoints.get(config);
  if (known !== undefined) return known;
  const ask = async (): Promise<unknown> => (entry.value = await (config as { endpoint(): unknown }).endpoint());
  const entry: { value?: unknown; readonly read: Promise<unknown> } = {
    read: Promise.resolve()
      .then(ask)
      .catch((): undefined => undefined),
  };
  endpoints.set(config, entry);
  return entry;
}
