// `node host.cjs <folder of a service's code>` runs its edited handlers, and prints what each request has led to, as JSON.
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { existsSync } = require('node:fs');
const path = require('node:path');
const { connectClients } = require('./clients.cjs');

const folder = process.argv[2];
const load = (name) => require(path.join(folder, name));
const isRewritten = existsSync(path.join(folder, 'outbox'));
const edits = load('../edits.json');
const listeners = new Map();
const report = (notice, isFound) => listeners.get(notice)?.(isFound);

function sumOf(metric) {
  const lines = isRewritten ? load('../node_modules/@outboxify/runtime/dist/scope-metrics').scopeMetrics().split('\n') : [];
  return lines.filter((line) => line.startsWith(metric)).reduce((sum, line) => sum + Number(line.split(' ').pop()), 0);
}

async function request({ seed, steps }, round) {
  const id = `${path.basename(folder)} ${round} ${seed}`;
  const looks = steps.flatMap(({ call }, at) =>
    call === 'read' ? [] : new Promise((resolve) => listeners.set(`${id}~${at}`, resolve)),
  );
  const counters = ['outbox_early_commits_total', 'outbox_slow_holds_total'];
  const before = counters.map(sumOf);
  const result = await load(`edit-${seed}`).handle(id).catch(String);
  const [earlyCommits, slowHolds] = counters.map((each, at) => sumOf(each) - before[at]);
  return { result: String(result).replace(id, 'id'), found: await Promise.all(looks), earlyCommits, slowHolds };
}

async function main() {
  const observer = fork(path.join(__dirname, 'observer.cjs'));
  observer.on('message', ({ notice, isFound }) => report(notice, isFound)).on('exit', () => process.exit(1));
  const [{ ports }] = await once(observer, 'message');
  const { count } = load('count');
  // If that handler misses the row, it tries to write it a second time.
  const countInScope = (id) =>
    load('readFirst')
      .handle(id)
      .catch(() => 0);
  globalThis.clients = await connectClients({ ports, count, countInScope, report });
  const limits = isRewritten && process.env.LIMIT_MS ? load('../node_modules/@outboxify/runtime/dist/output/hold').holdLimits : {};
  for (const name of Object.keys(limits)) limits[name] = Number(process.env.LIMIT_MS);
  await Promise.all([1, 2, 3, 4, 5].map(() => count('none')));
  await request(edits[0], 'first');
  const alone = [];
  for (const edit of edits) alone.push(await request(edit, 'alone'));
  const together = [];
  for (let at = 0; at < edits.length; at += 4)
    together.push(...(await Promise.all(edits.slice(at, at + 4).map((edit) => request(edit, 'together')))));
  process.stdout.write(JSON.stringify({ alone, together }), () => process.exit());
}

main();
