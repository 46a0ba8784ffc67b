// Draws subscribers that reach outside, and so get a claim. `world` is a global that the tool cannot read.
import { createRandom } from '../grammar.js';

/** For each client: how work succeeds early, asks for its message again, and sends it again. */
const clients = {
  bullmq: {
    finish: "return 'early';",
    requeues: ['await job.moveToDelayed(1); return;', "await job.moveToDelayed(1); throw new Error('delayed');"],
    resend: (client) => `await ${client('queue')}.add(job.name, job.data, { ...job.opts, delay: 1 });`,
    frames: [
      (work) => `new Worker('%', async function handle(job) {\n${work}\nreturn 'done';\n});`,
      (work) => `async function work(job) {\n${work}\n}\nnew Worker('%', (job) => work(job));`,
      (work) => `new Worker('%', async (job) => {\ntry {\n${work}\n} finally {\nawait fetch('end');\n}\n});`,
    ],
  },
  bull: {
    finish: "return done(null, 'early');",
    requeues: ["return done(new Error('later'));"],
    resend: (client) => `await ${client('queue')}.add(job.name, { ...job.data }, job.opts);`,
    frames: [
      (work) =>
        `new Bull('%').process(async (job, done) => {\ntry {\n${work}\ndone();\n} catch (error) {\ndone(error);\n}\n});`,
      (work) =>
        `new Bull('%').process(function (job, done) {\nsetImmediate(() => (async () => {\n${work}\ndone(null, 1);\n})().catch(done));\n});`,
    ],
  },
  kafka: {
    finish: 'return;',
    requeues: ["throw new Error('later');"],
    resend: (client) =>
      `await ${client('producer')}.send({ topic: '%', messages: [{ value: message.value, headers: { ...message.headers } }] });`,
    frames: [(work) => `consumer.run({ eachMessage: async ({ message }) => {\n${work}\n} });`],
  },
  amqp: {
    finish: 'channel.ack(msg); return;',
    requeues: ['channel.nack(msg); return;', 'world.channel[world.rejection](msg); return;'],
    resend: (client) => `${client('channel')}.sendToQueue('%', msg.content, msg.properties);`,
    frames: [
      (work) =>
        `channel.consume('%', async (msg) => {\nif (msg === null) return;\ntry {\n${work}\nchannel.ack(msg);\n} catch (error) {\nchannel.nack(msg);\n}\n});`,
      (work) => `channel.consume('%', async (msg) => {\nif (msg) {\n${work}\nchannel.ack(msg);\n}\n});`,
      (work) =>
        `channel.consume('%', (msg) => {\nPromise.resolve().then(async () => {\n${work}\nchannel.ack(msg);\n}).catch(() => channel.nack(msg));\n});`,
    ],
  },
};

const head = `const amqp = require('amqplib');
const Bull = require('bull');
const { Queue, Worker } = require('bullmq');
const { Kafka } = require('kafkajs');
const { pool } = require('./db');

exports.start = async () => {
const channel = await (await amqp.connect('amqp://broker')).createChannel();
const queue = new Queue('%');
const producer = new Kafka({ brokers: [] }).producer();
const consumer = new Kafka({ brokers: [] }).consumer({ groupId: '%' });
`;

/** How a consumer counts its deliveries in flight: the count, and what it does at the start and the end of each. */
const counts = [
  ['inFlight', 'inFlight += 1;', 'inFlight -= 1;'],
  ['open.size', 'open.add(msg);', 'open.delete(msg);'],
];

function toCountingFrame([count, start, end]) {
  return (work) =>
    `let inFlight = 0;\nconst open = new Set();\nworld.countInFlight = () => ${count};\nchannel.consume('%', async (msg) => {\n${start}\ntry {\n${work}\nchannel.ack(msg);\n} catch (error) {\nchannel.nack(msg);\n} finally {\n${end}\n}\n});`;
}

export function generateSubscriber(seed) {
  const random = createRandom(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const source = pick(['bullmq', 'bull', 'kafka', 'amqp', 'amqp']);
  const { finish, requeues, resend, frames } = clients[source];
  const idPlace = pick(['header', 'header', 'body']);
  let count = 0;
  const name = () => `'s${(count += 1)}'`;
  const write = () => `await pool.query('INSERT INTO parts VALUES (gen_random_uuid(), $1)', [${name()}]);`;
  const call = () => `await fetch(${name()});`;
  const simple = () => pick([write, call])();
  // An id in the body is replaced only where the tool can see the publish.
  const client = (own) => (idPlace === 'header' ? pick([own, `world.${own}`]) : own);
  const shapes = [
    simple,
    simple,
    () => `for (const round of [1, 2]) {\n${call()}\n${write()}\n}`,
    () => `try {\n${simple()}\n} catch (error) {\n${simple()}\n}`,
    () => `if (world.once(${name()})) throw new Error('once');`,
    () => `if (world.once(${name()})) {\n${pick(requeues)}\n}`,
    () => `if (world.once(${name()})) {\n${resend(client)}\n${finish}\n}`,
    () => `if (world.is${pick(['True', 'False', 'False'])}) {\n${finish}\n}`,
  ];
  const steps = Array.from({ length: pick([1, 2, 3]) }, () => pick(shapes)());
  const work = [...pick([[], [write()]]), call(), ...steps].join('\n');
  const usual = pick(frames);
  const frame = source === 'amqp' ? pick([usual, usual, ...counts.map(toCountingFrame)]) : usual;
  const text = `${head}${frame(work)}\n};\n`.replaceAll('%', `q${seed}`);
  return { seed, source, idPlace, file: `src/s${seed}.js`, text };
}
