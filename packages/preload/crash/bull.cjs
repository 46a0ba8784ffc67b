// Sees the jobs of BullMQ and Bull.
'use strict';
const { patch } = require('../patch.cjs');
const { maskIds, report, reportPublish, snapshot } = require('./report.cjs');
const { findOrigin, runJob } = require('./units.cjs');

/** With the defaults, the job of a dead worker comes back after a minute. */
const shortTimers = { lockDuration: 4_000, lockRenewTime: 1_000, stalledInterval: 1_000 };

const nameOf = (job) => (job.name === '__default__' ? '' : job.name);
const queueOf = (job) => job.queueName || job.queue.name;

/** A flow returns a tree of jobs. */
function listJobs(added) {
  return [added]
    .flat()
    .filter(Boolean)
    .flatMap((each) => (each.job === undefined ? [each] : [each.job, ...listJobs(each.children)]));
}

function watchProducer(prototype) {
  for (const method of ['add', 'addBulk'])
    patch(prototype, method, (proceed) => {
      const origin = findOrigin();
      return proceed().then((added) => {
        const messages = listJobs(added)
          .filter(({ opts }) => !Object(opts).repeat)
          .map((job) => ({ destination: queueOf(job), name: nameOf(job), body: snapshot(job.data), jobId: job.id }));
        reportPublish(origin, messages);
        return added;
      });
    });
}

function runBullJob(proceed, job) {
  if (!job) return proceed();
  const isAgain = job.attemptsStarted > 1 || job.stalledCounter > 0;
  const name = [queueOf(job), nameOf(job)].filter(Boolean).map(maskIds).join('/');
  return runJob(name, { jobId: job.id, isAgain }, proceed);
}

function watchWorker(prototype) {
  for (const method of ['createLockManager', 'run'])
    patch(prototype, method, function (proceed) {
      Object.assign(this.opts, shortTimers);
      if (method === 'run') report({ type: 'consume' });
      return proceed();
    });
  patch(prototype, 'callProcessJob', runBullJob);
}

function watchBullWorker(prototype) {
  patch(prototype, 'process', function (proceed) {
    // An interval of 0 switches the check off.
    if (this.settings.stalledInterval > 0) Object.assign(this.settings, shortTimers);
    report({ type: 'consume' });
    return proceed();
  });
  patch(prototype, 'processJob', runBullJob);
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [
  { methods: ['add', 'addBulk', 'getJobCounts'], watch: watchProducer },
  { methods: ['add', 'addBulk', 'addNode'], watch: watchProducer },
  { methods: ['callProcessJob', 'run'], watch: watchWorker },
  { methods: ['processJob', 'process', 'setHandler'], watch: watchBullWorker },
];

module.exports = { hooks };
