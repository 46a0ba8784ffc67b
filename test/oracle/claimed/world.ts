// Stands in for the brokers and the outside, delivers one event to a subscriber, and records all that follows.
import { AsyncResource } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';

const noContext = new AsyncResource('broker');
const clone = (value) => JSON.parse(JSON.stringify(value ?? {}));
const maxDeliveries = 12;

/**
 * `scenario` gives the number of the step that fails (`failAt`), at which the process dies (`killAt`), or at which a
 * copy of the message arrives (`copyAt`). At `stopAt`, or on delivery if that is -1, a graceful shutdown begins. `host` has the database.
 */
export function createWorld({ seed, source, idPlace }, scenario, host) {
  const [steps, answers, waiting, passed] = [[], [], [], new Set()];
  const answerFor = new WeakMap();
  let [subscriber, kill, copy, current, delivering, stopping] = [];
  let [sequence, starts, count] = [0, 0, 0];
  const toMessage = (fields) => ({ id: String((sequence += 1)), stalls: 0, ...clone(fields) });
  const send = (fields) => void waiting.push(toMessage(fields));

  const ownId = randomUUID();
  const eventId = `${ownId.slice(0, 14)}7000-b0c5-e1${ownId.slice(26)}`;
  const event =
    idPlace === 'body'
      ? { body: { eventId: ownId }, headers: {} }
      : { body: { order: 1 }, headers: { eventId, eventFor: `q${seed}/job` }, messageId: eventId };

  const world = {
    isTrue: true,
    isFalse: false,
    rejection: 'nack',
    once: (name) => !passed.has(name) && Boolean(passed.add(name)),
    queue: { name: `q${seed}`, opts: {}, add: async (_name, body, headers) => send({ body, headers }) },
    producer: { send: async ({ messages: [{ value, headers }] }) => send({ body: JSON.parse(value), headers }) },
    channel: {
      consume: (_queue, callback) => (subscriber = callback),
      sendToQueue: (_queue, content, { headers, messageId }) => send({ body: JSON.parse(content), headers, messageId }),
      ack: (message) => answerFor.get(message)('ack'),
      nack: (message) => answerFor.get(message)('again'),
    },
  };

  const toConstructor = (make) =>
    function (...args) {
      return make(...args);
    };
  const subscribe = (callback) => (subscriber = callback);
  const consumer = { run: ({ eachMessage }) => subscribe(eachMessage) };
  const modules = {
    amqplib: { connect: () => ({ createChannel: () => world.channel }) },
    bull: toConstructor(() => ({ process: subscribe })),
    bullmq: { Queue: toConstructor(() => world.queue), Worker: toConstructor((_, callback) => subscribe(callback)) },
    kafkajs: { Kafka: toConstructor(() => ({ producer: () => world.producer, consumer: () => consumer })) },
  };

  /** A shutdown waits for the subscriber's own count, or else for the client. What follows its end is cut off. */
  async function stop() {
    await Promise.resolve();
    if (world.countInFlight === undefined) await delivering;
    while (world.countInFlight?.() > 0) await new Promise(setImmediate);
    steps.push(`stopped with ${host.countConnections()} connections in use, after ${answers.at(-1)}`);
  }

  async function step(name) {
    const at = count++;
    if (at === scenario.stopAt) stopping = stop();
    steps.push(`${name}: ${await host.observe(scenario.copyAt === undefined)}`);
    if (at === scenario.copyAt) {
      copy = deliver(toMessage(event));
      await host.letCopyArrive(copy);
      // A message that the work has sent again is a new one, and the event is done by then.
      if (current.id === '1' && answers.at(-1).length > 0) steps.push('the copy was answered during the work');
    }
    if (at === scenario.failAt) throw new Error(`${name} failed`);
    if (at === scenario.killAt) await new Promise(() => kill());
  }

  /** Calls the subscriber as its client would. */
  function call({ id, body, headers, messageId, stalls }, answer) {
    const bytes = Buffer.from(JSON.stringify(body));
    if (source === 'amqp') {
      const message = { content: bytes, fields: {}, properties: { headers: clone(headers), messageId } };
      answerFor.set(message, answer);
      return subscriber(message);
    }
    if (source === 'kafka')
      return subscriber({ message: { value: bytes, headers: clone(headers) } }).then(() => answer('ack'));
    let isPutOff = false;
    const job = { id, name: 'job', queueName: `q${seed}`, timestamp: 1, data: clone(body), opts: clone(headers) };
    Object.assign(job, { processedOn: (starts += 1), stalledCounter: stalls, moveToDelayed: () => (isPutOff = true) });
    if (source === 'bull') return subscriber(job, (error, result) => answer(error ? 'again' : 'ack', error ?? result));
    return subscriber(job).then((result) => answer(isPutOff ? 'again' : 'ack', result));
  }

  async function deliver(message) {
    const given = [];
    answers.push(given);
    let running;
    const outcome = await new Promise((resolve) => {
      const answer = (kind, detail = '') => {
        given.push(`${kind} ${detail}`.trim());
        resolve(kind);
      };
      kill ??= () => answer('killed');
      running = noContext.runInAsyncScope(async () => call(message, answer)).catch((error) => answer('again', error));
    });
    if (outcome === 'killed') await host.expireClaims();
    else await running;
    if (outcome !== 'ack') waiting.push({ ...message, stalls: message.stalls + Number(outcome === 'killed') });
  }

  async function drain() {
    while (waiting.length > 0) {
      if (answers.length > maxDeliveries) throw new Error('The message comes back for ever.');
      kill = undefined;
      current = waiting.shift();
      delivering = deliver(current);
      if (scenario.stopAt === -1) stopping ??= stop();
      await delivering;
      await stopping;
      await copy;
    }
  }

  async function run() {
    send(event);
    await drain();
    if (scenario.copyAt === 'end') send(event);
    await drain();
    return { steps, answers, rows: await host.observe(false) };
  }

  return { world, modules, step, run };
}
