// Requests at a steady rate, whether or not the earlier ones have been answered.
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';

const perSecond = 200;
/** A key has one request at a time, and then rests: a send on a plain channel is still under way when its request has ended. */
const restMs = 250;
/** These bound the load if a service hangs, or the machine stalls. */
const [maxKeys, maxAtOnce, maxMs, patienceMs] = [4_000, 50, 180_000, 150_000];

/** Each request takes the first key that is free, and a key takes the replicas in turn. `end` resolves to the rate that was reached. */
export function startLoad(replicas) {
  const agent = new Agent({ keepAlive: true });
  const [requests, keys, open] = [new Map(), [], new Set()];
  const started = Date.now();
  let stopped = null;
  const send = () => {
    const now = Date.now();
    if (!keys.some(({ freeAt }) => freeAt <= now) && keys.length < maxKeys) keys.push({ number: keys.length, version: 0, freeAt: 0 });
    const key = keys.find(({ freeAt }) => freeAt <= now);
    if (key === undefined) return;
    Object.assign(key, { version: key.version + 1, freeAt: Infinity });
    const [id, sent] = [`sku-${key.number}/${key.version}`, { began: now }];
    requests.set(id, sent);
    const answered = post(agent, replicas[(key.number + key.version) % replicas.length].port, id).then((failure) => {
      if (failure !== null && process.env.BENCH_DEBUG) console.log(`${id} failed: ${failure}`);
      Object.assign(sent, { isOk: failure === null, ended: Date.now() });
      key.freeAt = sent.ended + restMs;
      open.delete(answered);
    });
    open.add(answered);
  };
  const stop = () => {
    clearInterval(timer);
    stopped ??= Date.now();
  };
  const timer = setInterval(() => {
    const due = Math.floor(((Date.now() - started) * perSecond) / 1_000) - requests.size;
    for (let count = 0; count < Math.min(due, maxAtOnce); count += 1) send();
    if (Date.now() - started > maxMs) stop();
  }, 10);
  return {
    requests,
    async end() {
      stop();
      await Promise.all(open);
      agent.destroy();
      const rate = (1_000 * requests.size) / (stopped - started);
      return { rate: Math.round(rate), isSteady: rate >= 0.95 * perSecond };
    },
  };
}

/** Resolves to null, or to why the request has failed. */
function post(agent, port, id) {
  return new Promise((resolve) => {
    const sending = request({ host: '127.0.0.1', port, path: `/${id}`, method: 'POST', agent }, (response) => {
      resolve(response.statusCode === 200 ? (response.resume(), null) : text(response).catch(String));
    });
    sending.setTimeout(patienceMs, () => sending.destroy());
    sending.on('error', (error) => resolve(String(error))).end();
  });
}
