// Serves the handlers of a folder to its parent process: `node host.cjs <folder>`. Each answer lists the messages that were sent.
const { setTimeout: pause } = require('node:timers/promises');

const folder = `./${process.argv[2]}`;
const { queue } = require(`${folder}/queue`);
const add = queue.add.bind(queue);
const sent = [];
let isDoomed = false;
queue.add = (name, job, options) => {
  if (isDoomed) process.kill(process.pid, 'SIGKILL');
  sent.push(job.about);
  return add(name, job, options);
};

/** Work that a handler does not await is over when the test has seen no further statement for a while. */
process.on('message', async ({ name, ids, fails, dies = false }) => {
  isDoomed = dies;
  if (name === undefined) return pause(20).then(() => process.send({ sent: sent.splice(0) }));
  const hangs = () => pause(60_000, null, { ref: false }).then(() => Promise.reject(new Error('It hangs.')));
  const handler = require(`${folder}/${name}`)[name];
  const call = (id) => Promise.race([handler(id, fails), hangs()]);
  const results = await Promise.allSettled(ids.map(call));
  process.send({ results: results.map(({ status }) => status) });
});
void queue.waitUntilReady().then(() => process.send({}));
