// Drives the folder `server` of chartbrew/chartbrew at 944afa1a. The cases are like those of ethernal.mjs.
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { load } from './load.mjs';

export const outbox = './api/outbox';
// The queue is a parameter of the handler, which gives it to recovery.
export const recoversAfterFirstRun = true;
export const answer = () => ({});
export const environment = (db, redis) => ({
  CB_DB_DIALECT: 'postgres', CB_DB_HOST: db.hostname, CB_DB_PORT: db.port, CB_DB_USERNAME: db.username, CB_DB_PASSWORD: db.password, CB_DB_NAME: db.pathname.slice(1),
  CB_REDIS_HOST: redis.hostname, CB_REDIS_PORT: redis.port, CB_REDIS_DB: redis.pathname.slice(1), CB_SECRET: 'secret', CB_ENCRYPTION_KEY: 'a'.repeat(64),
});

const db = () => load('./models/models');
const queues = {};

export async function start() {
  await db().sequelize.authenticate();
  for (const name of ['updateCharts', 'updateDashboards']) {
    queues[name] = new (load('bullmq').Queue)(`${name}Queue`, load('./redisConnection').getQueueOptions());
    await queues[name].waitUntilReady();
    load(`./crons/${name}`);
  }
}

export async function migrate() {
  const schema = db().sequelize.getQueryInterface();
  if ((await schema.showAllTables()).length > 0) return;
  await db().sequelize.sync();
  for (const file of readdirSync('models/migrations').filter((each) => each.includes('outbox'))) await load(`./models/migrations/${file}`).up(schema);
}

export async function seed() {
  await db().sequelize.query('UPDATE "Project" SET "updateSchedule" = NULL; UPDATE "Chart" SET "autoUpdate" = 0');
  const team = await db().Team.create({ name: 'team' });
  const { id } = await db().Project.create({ team_id: team.id, name: 'project', updateSchedule: { frequency: 'every_x_hours', frequencyNumber: 1 } });
  await db().Chart.create({ project_id: id, type: 'line', autoUpdate: 1, lastAutoUpdate: new Date(0) });
  return { id };
}

/** Starts a cron job, which runs once at its start. Its worker and its schedule are stopped. */
const tick = (name) => ({
  queues: [`${name}Queue`],
  written: ({ id }) => `"UpdateRunEvent" event JOIN "UpdateRun" run ON run.id = event."runId" WHERE run."projectId" = ${id}`,
  async run() {
    load(`./crons/${name}`)(queues[name]).on('error', () => {}).close(true);
    for (const task of load('node-cron').getTasks().values()) task.stop();
    await sleep(3000);
  },
});

export const cases = { addChartsToQueue: tick('updateCharts'), addDashboardToQueue: tick('updateDashboards') };
