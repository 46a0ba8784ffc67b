// Knows for which request or job the present code runs.
'use strict';
const { AsyncLocalStorage } = require('async_hooks');
const { randomBytes } = require('crypto');
const { patch } = require('../patch.cjs');
const { now, report } = require('./report.cjs');

/** @typedef {{ unit: import('../../../src/crash/events.js').Unit, isAgain: boolean, stack?: Origin['stack'] }} Work */
/** @typedef {{ at: number, work?: Work, stack: import('../../../src/crash/events.js').Frame[] }} Origin */

const works = new AsyncLocalStorage();

/** @type {<T>(work: Work | undefined, run: () => T) => T} */
const runAs = (work, run) => works.run(work, run);

/** @type {(kind: 'request' | 'job', label: string, job?: { jobId?: string, isAgain?: boolean }) => Work} */
function beginUnit(kind, label, { jobId, isAgain = false } = {}) {
  const unit = { id: randomBytes(6).toString('hex'), kind, label };
  report({ type: 'begin', unit, jobId, isAgain });
  return { unit, isAgain };
}

/** @type {(work: Work) => void} */
function endUnit({ unit }) {
  report({ type: 'end', unit });
}

/** @type {(name: string, job: { jobId?: string, isAgain?: boolean }, run: () => unknown) => unknown} */
function runJob(name, job, run) {
  const work = beginUnit('job', `job ${name}`, job);
  let result;
  try {
    result = runAs(work, run);
    // The service gets the new promise, so that a rejection which it does not handle stays unhandled.
    return result instanceof Promise ? result.finally(() => endUnit(work)) : result;
  } finally {
    if (!(result instanceof Promise)) endUnit(work);
  }
}

/**
 * A pool or a socket calls back in the context of whoever released or opened it. Only our own context is restored, so the
 * service's behaves as it does without the test.
 * @type {<T>(callback: T) => T} Returns anything but a function as it is.
 */
function bindToUnit(callback) {
  if (typeof callback !== 'function') return callback;
  const work = works.getStore();
  return function (...args) {
    return runAs(work, () => Reflect.apply(callback, this, args));
  };
}

/** @type {(needsStack?: boolean) => Origin} */
function findOrigin(needsStack = true) {
  const work = works.getStore();
  const frames = needsStack ? captureFrames() : [];
  return { at: now(), work, stack: needsStack && frames.length === 0 ? Object(work).stack || [] : frames };
}

/** @type {() => void} A scope runs its statements and sends from stacks of its own, so the one that has opened it is kept. */
function watchScopes() {
  patch(AsyncLocalStorage.prototype, 'run', function (proceed) {
    const work = this === works ? undefined : works.getStore();
    const stack = work === undefined ? [] : captureFrames();
    return stack.length === 0 ? proceed() : runAs({ ...work, stack }, proceed);
  });
}

/** The text of a stack is used, since loaders such as tsx apply their source maps only to that. */
function captureFrames() {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 60;
  const lines = String(new Error().stack).split('\n');
  Error.stackTraceLimit = stackTraceLimit;
  return lines
    .map((line) => /^\s+at (?:async )?(?:(.*?) \()?((?:file:\/\/|webpack[^/]*|)\/.*:\d+:\d+)\)?$/.exec(line))
    .filter((match) => match !== null && !/\/node_modules\/|\/packages\/preload\//.test(match[2]))
    .map(([, caller = '', site]) => ({ site, caller }));
}

module.exports = { beginUnit, bindToUnit, endUnit, findOrigin, runAs, runJob, watchScopes };
