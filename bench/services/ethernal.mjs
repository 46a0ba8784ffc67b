// Drives the folder `run` of tryethernal/ethernal at 859b4ead.
// A case has the queues of the handler's own jobs, and a query that finds its last write before them.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { load } from './load.mjs';

export const outbox = './api/outbox';
const secrets = 'ENCRYPTION_KEY ENCRYPTION_JWT_SECRET STRIPE_SECRET_KEY FIREBASE_SIGNER_KEY FIREBASE_SALT_SEPARATOR MAILJET_PUBLIC_KEY MAILJET_PRIVATE_KEY DRIP_UNSUBSCRIBE_SECRET QUICKNODE_CREDENTIALS';
const ones = 'DEMO_USER_ID PROSPECT_ADMIN_USER_IDS ENABLE_PROSPECTING MAX_BLOCK_FOR_SYNC_RESET FIREBASE_ROUNDS FIREBASE_MEM_COST';
const secret = 'a'.repeat(32);
const setAll = (names, value) => Object.fromEntries(names.split(' ').map((name) => [name, value]));

export const environment = (db, redis, mock) => ({
  ...setAll(secrets, secret), ...setAll(ones, '1'),
  DB_HOST: db.hostname, DB_PORT: db.port, DB_USER: db.username, DB_PASSWORD: db.password, DB_NAME: db.pathname.slice(1),
  REDIS_URL: redis.href, FIREBASE_AUTH_EMULATOR_HOST: mock, DEFAULT_PLAN_SLUG: 'plan', APP_DOMAIN: 'example.test', LOG_LEVEL: 'warn',
});

const rpcServer = `http://${process.env.MOCK_HOST}/rpc`;
const db = () => load('./models');
const hash = () => `0x${randomBytes(32).toString('hex')}`;
const word = (number) => number.toString(16).padStart(64, '0');
const address = `0x${'1'.repeat(40)}`;
const job = (name, data) => load(`./jobs/${name}`)({ data, opts: {} });
const noHooks = { hooks: false };
const orbit = { parentChainRpcServer: rpcServer, ...setAll('rollupContract bridgeContract inboxContract sequencerInboxContract outboxContract', address) };
const op = setAll('batchInboxAddress optimismPortalAddress', address);
const transaction = () => ({ hash: hash(), blockHash: hash(), from: address, to: address, input: '0x', blockNumber: 2000, ...setAll('gas gasPrice nonce r s v value type transactionIndex', '0x1') });
const block = (size) => ({
  hash: hash(), parentHash: hash(), miner: address, extraData: '0x', number: 2000, timestamp: 1700000000,
  ...setAll('gasLimit gasUsed nonce difficulty', '0x1'), transactions: Array.from({ length: size }, transaction),
});

export function answer(url, body) {
  if (url.includes('chainIds')) return 'export default {};';
  if (url.includes('accounts:lookup')) return { users: JSON.parse(body).localId.map((localId) => ({ localId, email: `${localId}@example.test` })) };
  if (url !== '/rpc') return { id: 'mock', invoice_settings: {} };
  const { id, method, params } = JSON.parse(body);
  const place = { blockHash: hash(), transactionHash: method === 'eth_getTransactionReceipt' ? params[0] : hash(), blockNumber: '0x7d0', transactionIndex: '0x1' };
  const log = (topic, indexed, data) => ({ ...place, address, logIndex: '0x0', topics: [topic, ...indexed.map((each) => `0x${word(each)}`)], data: `0x${data.map(word).join('')}` });
  const results = {
    // More than 25 transactions get a job for each receipt.
    eth_getBlockByNumber: block(26),
    eth_getFilterLogs: [log('0x5e3c1311ea442664e8b1611bfabef659120ea7a0a2cfc0667700bebc69cbffe1', [Date.now() % 1e9, 1], [1, 3, 1, 1, 1, 1700000000])],
    eth_getTransactionReceipt: {
      ...place, from: address, to: address, logsBloom: '0x00', ...setAll('status gasUsed cumulativeGasUsed effectiveGasPrice type', '0x1'),
      logs: [log('0xb3813568d9991fc951961fcb4c784893574240a28925604d09fc577c55bb7c32', [1, 1, 0], [1, 1, 1])],
    },
  };
  return { jsonrpc: '2.0', id, result: results[method] ?? '0x539' };
}

/** Four handlers always throw before they publish, in the original too. This mends three, and one has its own case. */
function mend() {
  load('./workers/priorities').low.push('sendProspectEmail', 'prospectFollowUpCheck');
  db().OrbitChainConfig.beforeValidate((config) => void (config.parentChainId ??= 1337));
}

export async function start() {
  mend();
  await db().sequelize.authenticate();
  await Promise.all(Object.values(load('./queues')).map((queue) => queue.waitUntilReady()));
}

/** Runs the migrations without TimescaleDB: hypertables are plain tables. */
export async function migrate() {
  const { sequelize, Sequelize, User, StripePlan } = db();
  const query = sequelize.query.bind(sequelize);
  sequelize.query = (sql, options) => query(/create_hypertable|timescaledb|continuous_aggregate|_policy\(|_daily/.test(sql) ? 'SELECT 1' : sql, options);
  const [done] = await query('CREATE TABLE IF NOT EXISTS migrated (file text); SELECT file FROM migrated');
  for (const file of readdirSync('migrations').filter((each) => !done.some((row) => row.file === each))) {
    await load(`./migrations/${file}`).up(sequelize.getQueryInterface(), Sequelize);
    await query(`INSERT INTO migrated VALUES ('${file}')`);
  }
  delete sequelize.query;
  if ((await User.count()) > 0) return;
  await User.create({ ...setAll('firebaseUserId stripeCustomerId qnId', 'owner'), email: 'owner@example.test', plan: 'premium', apiKey: load('./lib/crypto').encrypt(secret) }, noHooks);
  await StripePlan.create({ ...setAll('slug name stripePriceId', 'plan'), public: true, price: 0, capabilities: { expiresAfter: 7 } });
}

export async function seed({ prepare }) {
  const name = hash().slice(1, 12);
  // The service loads all workspaces of a user, so those of earlier runs would slow it.
  const other = await db().User.create({ firebaseUserId: `old${name}`, email: `old${name}@example.test`, apiKey: load('./lib/crypto').encrypt(name), stripeCustomerId: name, plan: 'free' }, noHooks);
  await db().sequelize.query(`UPDATE workspaces SET "userId" = ${other.id}, "deleteAfter" = NULL WHERE "userId" = 1; UPDATE explorers SET "userId" = ${other.id}, "createdAt" = now() WHERE "userId" = 1`);
  const workspace = await db().Workspace.create({ userId: 1, name, qnEndpointId: name, rpcServer, chain: 'ethereum', networkId: '1337', public: true, browserSyncEnabled: false, isCustomL1Parent: true, integrityCheckStartBlockNumber: 1 }, noHooks);
  const explorer = await db().Explorer.create({ userId: 1, workspaceId: workspace.id, ...setAll('name slug domain', name), rpcServer, chainId: 1337, themes: {}, shouldSync: true, isDemo: true }, noHooks);
  await db().StripeSubscription.create({ explorerId: explorer.id, stripePlanId: 1, status: 'active', cycleEndsAt: new Date() }, noHooks);
  return { name, workspaceId: workspace.id, explorerId: explorer.id, id: (await prepare?.(workspace))?.id };
}

async function request(router, method, path, body = {}, authorization = `Bearer ${load('./lib/crypto').encode({ firebaseUserId: 'owner', apiKey: secret })}`) {
  const express = load('express');
  const server = express().use(express.json(), load(`./${router}`)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { method, headers: { authorization, 'content-type': 'application/json' }, body: JSON.stringify(body) });
  const text = await response.text();
  server.close();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
}

const removal = { queues: ['workspaceReset', 'deleteWorkspace'], written: ({ workspaceId }) => `workspaces WHERE id = ${workspaceId} AND "pendingDeletion"` };
const rowOf = (table) => ({ workspaceId }) => `${table} WHERE "workspaceId" = ${workspaceId}`;
const noRowOf = (table) => (data) => `(SELECT) one WHERE NOT EXISTS (SELECT FROM ${rowOf(table)(data)})`;
const prospect = (status) => ({
  prepare: ({ name }) => db().Prospect.create({ status, ...setAll('domain companyName emailSubject emailBody', name), contactEmail: 'a@example.test', leadType: 'cold_lead', signalSource: 'l2beat' }),
  written: ({ id }) => `prospect_events WHERE "prospectId" = ${id}`,
});
const configuration = (kind, config) => ({
  queues: ['startCustomL1ParentSync'], written: rowOf(`${kind}_chain_configs`),
  run: ({ explorerId, workspaceId }) => request('api/explorers', 'POST', `/${explorerId}/${kind}Config`, { params: { config: { ...config, parentWorkspaceId: workspaceId } } }),
});
const addBlock = (workspace) => workspace.safeCreatePartialBlock({ ...block(1), raw: {} });
const storeBlock = async ({ workspaceId }) => addBlock(await db().Workspace.findByPk(workspaceId));

export const cases = {
  'POST /explorers': {
    queues: ['sendDemoExplorerLink', 'sendDiscordMessage'], written: ({ name }) => `explorers WHERE name = 'demo${name}'`,
    run: ({ name }) => request('api/demo', 'POST', '/explorers', { name: `demo${name}`, rpcServer, email: 'a@example.test' }),
  },
  'DELETE /:id': { ...removal, run: ({ explorerId }) => request('api/explorers', 'DELETE', `/${explorerId}?cancelSubscription=1&deleteWorkspace=1`) },
  'POST /:id/opConfig': configuration('op', op),
  'POST /:id/orbitConfig': configuration('orbit', orbit),
  'POST /setup': {
    queues: ['processUser'], hookJobs: /^(?!.*"source")/, written: ({ name }) => `users WHERE email = '${name}@example.test' AND "currentWorkspaceId" IS NOT NULL`,
    run: ({ name }) => request('api/onboarding', 'POST', '/setup', { email: `${name}@example.test`, password: secret, path: 'private', rpcServer }),
  },
  'POST /:id/send': { ...prospect('draft_ready'), queues: ['sendProspectEmail'], run: ({ id }) => request('api/prospects', 'POST', `/${id}/send`) },
  'POST /': {
    queues: ['processUser'], hookJobs: /^(?!.*"uid")/, written: ({ name }) => `users WHERE "firebaseUserId" = '${name}'`,
    run({ name }) {
      const { getApps, initializeApp } = load('firebase-admin/app');
      if (getApps().length === 0) initializeApp({ projectId: 'mock', credential: { getAccessToken: async () => ({ access_token: secret, expires_in: 3600 }) } });
      return request('api/users', 'POST', '/', { data: { firebaseUserId: name } });
    },
  },
  'POST /reset': {
    ...removal, prepare: addBlock, written: ({ name, workspaceId }) => `workspaces WHERE name = '${name}' AND id <> ${workspaceId}`,
    run: ({ name }) => request('api/workspaces', 'POST', '/reset', { data: { workspace: name } }),
  },
  backfillOrbitMessageDeliveredLogs: {
    queues: ['backfillOrbitMessageDeliveredLogs'], written: rowOf('orbit_deposits'),
    prepare: (workspace) => workspace.safeCreateOrbitConfig({ ...orbit, parentWorkspaceId: workspace.id }, 1),
    run: ({ id }) => job('backfillOrbitMessageDeliveredLogs', { orbitChainConfigId: id, fromBlock: 2000 }),
  },
  blockSync: { queues: ['receiptSync'], written: rowOf('blocks'), run: ({ workspaceId }) => job('blockSync', { workspaceId, blockNumber: 2000 }) },
  receiptSync: {
    queues: ['storeOpDeposit'], written: rowOf('token_transfer_events'),
    async prepare(workspace) {
      await workspace.safeCreateOpConfig({ ...op, parentWorkspaceId: workspace.id }, 1);
      return { id: (await addBlock(workspace)).transactions[0].hash };
    },
    run: ({ workspaceId, id }) => job('receiptSync', { workspaceId, transactionHash: id }),
  },
  updateExplorerSubscription: {
    queues: ['updateExplorerSyncingProcess'], hookJobs: /^(?!.*"reset")/, written: ({ explorerId }) => `explorers WHERE id = ${explorerId} AND NOT "isDemo"`,
    run: ({ explorerId, name }) => load('./lib/stripe').handleStripeSubscriptionUpdate({
      id: name, status: 'active', customer: 'owner', metadata: { explorerId }, current_period_end: 2e9, plan: { id: 'plan' }, items: { data: [{ price: { id: 'plan' } }] },
    }),
  },
  removeWorkspaceAndExplorer: {
    ...removal,
    async run({ name }) {
      // The handler leaves out the first argument, and would always throw before it publishes.
      const queries = load('./lib/firebase');
      const mark = queries.markWorkspaceForDeletion;
      queries.markWorkspaceForDeletion = (id) => mark(1, id);
      await request('webhooks/quicknode', 'DELETE', '/deprovision', { 'quicknode-id': 'owner', 'endpoint-id': name }, `Basic ${secret}`);
      queries.markWorkspaceForDeletion = mark;
    },
  },
  removeExpiredExplorers: {
    ...removal, written: noRowOf('explorers'), run: () => job('removeExpiredExplorers'),
    prepare: ({ id }) => db().sequelize.query(`UPDATE workspaces SET "deleteAfter" = 'epoch' WHERE id = ${id}; UPDATE explorers SET "createdAt" = 'epoch' WHERE "workspaceId" = ${id}`),
  },
  sendProspectEmail: { ...prospect('approved'), queues: ['prospectFollowUpCheck'], run: ({ id }) => job('sendProspectEmail', { prospectId: id }) },
  workspaceReset: {
    queues: ['batchBlockDelete'], written: noRowOf('orbit_nodes'),
    async prepare(workspace) {
      await addBlock(workspace);
      await db().OrbitNode.create({ workspaceId: workspace.id, nodeNum: 1, nodeHash: hash(), createdTxHash: hash() });
    },
    run: ({ workspaceId }) => job('workspaceReset', { workspaceId, from: new Date(0), to: new Date() }),
  },
  'Block.afterCreate': {
    queues: ['integrityCheck', 'processBlock'], written: ({ workspaceId }) => `workspaces WHERE id = ${workspaceId} AND "integrityCheckStartBlockNumber" = 2000`,
    prepare: (workspace) => workspace.update({ integrityCheckStartBlockNumber: null }, noHooks), run: storeBlock,
  },
  'Workspace.safeCreatePartialBlock': {
    queues: ['processTransactionTrace'], written: rowOf('blocks'), prepare: (workspace) => workspace.update({ tracing: 'other' }, noHooks), run: storeBlock,
  },
};
