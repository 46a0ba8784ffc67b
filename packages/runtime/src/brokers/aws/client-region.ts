// Finds the region of an AWS client, which the bus stores with each message.

import { inspect } from 'util';
import { fieldsOf } from '../shared/captured-message.js';

/** Undefined while a client is still looking for its region. */
const regions = new WeakMap<object, string | undefined>();

/**
 * Returns the region of a client of the AWS SDK. Version 3 tells it only through a promise, for which a call cannot wait. That
 * promise is already fulfilled if the client was given a name. Any other client counts as in `AWS_REGION` until it has answered.
 */
export function regionOf(client: unknown): string | undefined {
  const config = fieldsOf(fieldsOf(client)['config']);
  const { region } = config;
  if (typeof region !== 'function') return typeof region === 'string' && region !== '' ? region : undefined;
  if (!regions.has(config)) {
    const answer = Promise.resolve((region as () => unknown)());
    regions.set(config, /^Promise \{\s*'([\w-]+)'/.exec(inspect(answer, { colors: false }))?.[1]);
    answer.then(
      (name) => regions.set(config, typeof name === 'string' ? name : undefined),
      () => regions.delete(config),
    );
  }
  return regions.get(config) ?? (process.env['AWS_REGION'] || undefined);
}
