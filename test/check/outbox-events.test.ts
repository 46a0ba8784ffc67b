// What `check` says of the explicit form. ../scan/outbox-events.test.ts has the shapes of each fault.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { preparedProject } from '../cli/prepared.js';
import { unusedTarball } from '../cli/tarball.js';
import { save, script } from '../rewrite/typescript/publish-kit.js';

const FILE = 'src/loans.js';
const PUBLISH = "capture(bullmqBus, queue).add('lent', { id })";
const WRITE = "await tx('loans').insert({ id });";
const STORE = `await lent.store(tx, () => ${PUBLISH});`;
const SEND = 'await lent.send();';
const PATCH = `const lent = outboxEvent(loansRoute);
  await transaction(db, async (tx) => { ${WRITE} ${STORE} });
  ${SEND}`;

/** Each mistake, with what `check` reports. */
const edits: Record<string, readonly [file: string, from: string | RegExp, to: string, ...rules: string[]]> = {
  nothing: [FILE, SEND, SEND],
  writeOnPool: [FILE, WRITE, save, 'error protection-untrue'],
  earlierWrite: [FILE, 'const lent', `${save} const lent`, 'warning protection-untrue'],
  readOnPool: [FILE, WRITE, `${WRITE} await db('loans').first();`, 'error event-misused'],
  storeNotAwaited: [FILE, 'await lent.store', 'lent.store', 'error event-misused'],
  sendMissing: [FILE, SEND, '', 'error event-misused'],
  sendInside: [FILE, STORE, STORE + SEND, 'error event-misused'],
  unknownHandle: [FILE, /await transaction.*/, `${save} ${STORE.replace('tx', 'flag')}`, 'warning protection-not-sure'],
  noRoute: [FILE, '(loansRoute)', '([])', 'error missing-route', 'error new-dual-write'],
  routeNotRecovered: ['src/outbox/routes/loans.js', /recoverRoute(?=\(\s*\{)/, 'Object.assign', 'error missing-route'],
  clientNotOffered: [FILE, /^recoverWith.*/m, '', 'error missing-route', 'warning missing-client'],
  otherQueueOffered: [FILE, 'send(queue)', "send(new Queue('returns'))", 'error missing-client'],
  unknownQueueOffered: [FILE, 'send(queue)', 'send(globalThis.queues.loans)'],
  destinationNotAllowed: ['src/outbox/routes/loans.js', "['loans']", "['returns']", 'error missing-route'],
  destinationInPattern: ['src/outbox/routes/loans.js', "['loans']", "['loan*']"],
  queueRenamed: [FILE, "Queue('loans')", "Queue('lendings')", 'error missing-route'],
  noDatabase: ['src/db.js', 'registerDatabase(', '(', 'error pool-not-joined'],
  scopeWithGap: [FILE, PATCH, `${save} await dualPublish(loansRoute, { protection: 'gap' }, () => ${PUBLISH});`],
  scopeWithoutJoin: [
    FILE,
    PATCH,
    `await dualPublish(loansRoute, async () => { ${save} await ${PUBLISH}; });`,
    'error pool-not-joined',
    'error protection-untrue',
  ],
};

test('check names each mistake in a patch by hand', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
  const files = script(head, { lend: "await fetch(flag);\n  await queue.add('lent', { id });" });
  const manifest = JSON.stringify({ name: 'library', dependencies: { knex: '*', pg: '*', bullmq: '*' } });
  // The scope leaves a route, a capture and an offer behind.
  const commands = [
    'init',
    'migration outbox --form explicit --write',
    'rewrite lend --to dual-publish --form captured --answer gap=as-is --write',
  ];
  const cwd = await preparedProject(
    { ...unusedTarball, 'package.json': manifest, ...files },
    commands.map((line) => line.split(' ')),
  );
  const edit = (file: string, from: string | RegExp, to: string): (() => void) => {
    const text = readFileSync(path.join(cwd, file), 'utf8');
    expect(text).toMatch(from);
    writeFileSync(
      path.join(cwd, file),
      text.replace(from, () => to),
    );
    return () => writeFileSync(path.join(cwd, file), text);
  };
  edit(FILE, /await db[^]*?\n {2}\}\);/, PATCH);
  edit(FILE, 'dualPublish,', 'dualPublish, outboxEvent, transaction,');
  const reported: Record<string, string[]> = {};
  for (const [name, [file, from, to]] of Object.entries(edits)) {
    const undo = edit(file, from, to);
    const { problems } = JSON.parse((await outboxify(['check', '--format', 'json'], { cwd })).stdout);
    reported[name] = problems.map(({ severity, rule }) => `${severity} ${rule}`).sort();
    undo();
  }
  expect(reported).toEqual(Object.fromEntries(Object.entries(edits).map(([name, [, , , ...rules]]) => [name, rules])));

  // Another handler stores the call of a helper, which this scope only runs.
  const routes = {
    notify: "type: 'notify', transport: 'call', destinations: ['notify']",
    mails: "type: 'mails', transport: 'call', destinations: ['mailer.send']",
  };
  for (const [name, fields] of Object.entries(routes))
    writeFileSync(
      path.join(cwd, `src/outbox/routes/${name}.js`),
      `const ${name}Route = { ${fields} };\nmodule.exports = { ${name}Route };\n`,
    );
  const work = `${save} await dualPublish([loansRoute, mailsRoute], { protection: 'gap' }, () => capture(storedCall('notify'), notify)(id));`;
  edit(FILE, PATCH, work);
  edit(FILE, 'dualPublish,', 'dualPublish, storedCall,');
  edit(
    FILE,
    /$/,
    `const { mailsRoute } = require('./outbox/routes/mails');\nasync function notify(id) { await ${PUBLISH}; }`,
  );
  const denials = async (): Promise<string[]> => {
    const { problems } = JSON.parse((await outboxify(['check', '--format', 'json'], { cwd })).stdout);
    return problems.map(({ message }) => message).filter((message) => message.includes("publishes to 'notify'"));
  };
  expect(await denials()).toEqual([]);
  edit('src/outbox/routes/notify.js', "['notify']", "['inform']");
  expect(await denials()).toHaveLength(1);
});
