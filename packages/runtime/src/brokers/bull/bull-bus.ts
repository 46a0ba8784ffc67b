import { serverOf } from '../redis/client-server.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, clientOf, fieldsOf, listOf, toText } from '../shared/captured-message.js';
import type { Fields } from '../../message/snapshot.js';
import { readJob } from './capture-jobs.js';
import type { QueueSettings, ReadJob } from './capture-jobs.js';

/** Bull's name for a job without one. */
const defaultName = '__default__';

/** Captures `add` and `addBulk` of a Queue of Bull. */
export const bullBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'bull',
  clientFields: ['name'],
  read(call, newId) {
    assertMethod('bullBus', call, ['add', 'addBulk']);
    const queue = settingsOf(clientOf('bullBus', call));
    const read = ({ name, data, opts }: Fields): ReadJob =>
      readJob(queue, { name: typeof name === 'string' ? name : defaultName, data: data || {}, opts }, newId());
    if (call.method === 'add') {
      const isNamed = typeof call.args[0] === 'string';
      const [name, data, opts] = isNamed ? call.args : [undefined, ...call.args];
      const { message, sent, result } = read({
        name,
        data,
        opts: { jobId: queue.defaults['jobId'], ...fieldsOf(opts) },
      });
      return {
        messages: [message],
        args: [...(isNamed ? [name] : []), sent.data, sent.opts],
        result: Promise.resolve(result),
      };
    }
    const jobs = listOf(call.args[0], "the argument of 'addBulk'").map(fieldsOf).map(read);
    return {
      messages: jobs.map(({ message }) => message),
      args: [jobs.map(({ sent }) => sent)],
      result: Promise.resolve(jobs.map(({ result }) => result)),
    };
  },
};

/** A queue that limits its rate by group appends the group to each job id. */
function settingsOf(client: Fields): QueueSettings {
  const settings = {
    name: client['name'],
    prefix: client['keyPrefix'] ?? 'bull',
    server: serverOf(client['client']),
    defaults: fieldsOf(client['defaultJobOptions']),
  };
  const { groupKey } = fieldsOf(client['limiter']);
  if (typeof groupKey !== 'string' || groupKey === '') return settings;
  const groupOf = (data: unknown): unknown =>
    groupKey
      .split(/[.[\]]+/)
      .filter(Boolean)
      .reduce((value, name) => fieldsOf(value)[name], data);
  return {
    ...settings,
    storedId: (jobId, data) => (jobId === undefined ? undefined : `${toText(jobId)}:${String(groupOf(data))}`),
  };
}
