import { beforeAll, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { queue, setUp } from './kit.js';

const write = 'const loan = await save(id);';
const publish = "queue.add('lent', loan)";

/** Each body is all that the snippet replaces. `save` writes twice, so none of them fits. */
const bodies = {
  onBranch: `${write}\nif (flag) { await ${publish}; }`,
  onOtherBranch: `${write}\nif (flag) { void 0; } else await ${publish};`,
  afterExit: `${write}\nif (!flag) return;\nawait ${publish};`,
  afterComparison: `${write}\nif (flag === 1 || id > 5) return;\nawait ${publish};`,
  afterAnd: `${write}\nflag && (await ${publish});`,
  inLoop: `${write}\nfor (const at of [0, 1]) { if (at <= flag) await queue.add('lent', { at, loan }); }`,
  withTwoWrites: `const { id: loan } = flag ? await save(id) : await save(-id);\nawait ${publish};`,
  besideAudit: `${write}\ndb('audit').insert({ id }).catch(() => {});\nawait ${publish};`,
};
const toFile = (name, body) => `const { db } = require('./db');
const { queue } = require('./queue');
async function save(id) { await db('fees').insert({ id }); await db('loans').insert({ id }); return { id }; }
exports.${name} = async function ${name}(id, flag) {\n${body}\n};\n`;

let cwd;
beforeAll(async () => {
  const files = Object.entries(bodies).map(([name, body]) => [`src/${name}.js`, toFile(name, body)]);
  const others = {
    'src/other.js': toFile('onBranch', bodies.onBranch),
    'src/keeps.js': toFile('keeps', `${write}\nconst job = await ${publish};\nreturn job.id;`),
    'src/chain.js': toFile('chain', `return save(id).then((loan) => ${publish});`),
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    'src/queue.js': queue,
  };
  cwd = await setUp({ ...Object.fromEntries(files), ...others }, ['knex', 'pg']);
});

async function refuse(subject) {
  const args = ['rewrite', subject, '--to', 'dual-publish', '--form', 'explicit', '--format', 'json'];
  return JSON.parse((await outboxify(args, { cwd })).stdout);
}

/** Returns the writes and the messages of a run. */
async function observe(body, flag) {
  const [effects, stored] = [[], []];
  const names = {
    id: 1,
    flag,
    database: null,
    db: () => ({ insert: async () => undefined }),
    save: async (id) => (effects.push(id), { id }),
    queue: { add: async (...message) => effects.push(message) },
    transaction: (_, work) => work(),
    outboxEvent: () => ({ store: (_, call) => stored.push(call), send: () => stored.map((call) => call()).at(-1) }),
  };
  await new Function(...Object.keys(names), `return (async () => {\n${body}\n})();`)(...Object.values(names));
  return effects;
}

it.each(Object.entries(bodies))('the snippet for %s writes and publishes what the handler does', async (name, body) => {
  const { snippet } = await refuse(`src/${name}.js#${name}`);
  for (const flag of [0, 1]) expect(await observe(snippet, flag)).toEqual(await observe(body, flag));
});

it('names a handler so that its command finds it', async () => {
  const { snippet } = await refuse('src/other.js#onBranch');
  expect((await refuse(/'outboxify rewrite (\S+)/.exec(snippet)[1])).snippet).toBe(snippet);
});

it('does not publish twice for a promise chain', async () => {
  const { snippet } = await refuse('chain');
  expect(snippet.split(publish)).toHaveLength(2);
});

it('keeps the result of the publish, which an outage must not replace with a placeholder', async () => {
  const { snippet } = await refuse('keeps');
  expect(snippet).toContain('withdraw: true');
  expect(await observe(`${snippet}\nawait save(job);`, 0)).toEqual([1, ['lent', { id: 1 }], 2]);
});
