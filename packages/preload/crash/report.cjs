// Writes the events of src/crash/events.ts, and kills the process where the plan says so.
'use strict';
const { appendFileSync, readFileSync, statSync } = require('fs');
const { performance: clock } = require('perf_hooks');

/** @typedef {import('../../../src/crash/events.js').Write} Write */
/** @typedef {import('../../../src/crash/events.js').Message} Message */
/** @typedef {import('./units.cjs').Origin} Origin */

const folder = process.env.OUTBOXIFY_CRASH;
const launch = Number(process.env.OUTBOXIFY_CRASH_PROCESS);

/** @type {() => number} */
const now = () => clock.timeOrigin + clock.now();

/** @type {() => import('../../../src/crash/events.js').Plan} */
const readPlan = () => JSON.parse(readFileSync(`${folder}/plan`, 'utf8'));

/** @type {() => void} */
function die() {
  process.kill(process.pid, 'SIGKILL');
}

function toJson(key, value) {
  const raw = this[key];
  if (typeof value === 'bigint') return String(value);
  if (!Buffer.isBuffer(raw)) return value;
  const isUuid = raw.length === 16 && /[^\x20-\x7e]/.test(raw.toString('latin1'));
  return isUuid ? raw.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') : raw.toString();
}

/** @type {(value: unknown) => unknown} Returns a copy that JSON can hold, since the service may change the value later. */
function snapshot(value) {
  try {
    return JSON.parse(JSON.stringify(value, toJson));
  } catch {
    return null;
  }
}

/** @type {(event: object) => void} */
function report(event) {
  appendFileSync(`${folder}/events`, `${JSON.stringify({ launch, at: now(), ...event })}\n`, { mode: 0o600 });
}

function isDue(key) {
  const { kill } = readPlan();
  if (kill === null || kill.key !== key) return false;
  appendFileSync(kill.counter, '.');
  return statSync(kill.counter).size === kill.nth;
}

function reportStep(event, work, parts) {
  const key = `${work === undefined ? '' : work.unit.label}: ${[...new Set(parts)].join(', ')}`;
  const isFatal = (work === undefined || !work.isAgain) && isDue(key);
  report({ ...event, unit: work && work.unit, key, isFatal, isTest: process.env.NODE_ENV === 'test' });
  if (isFatal) die();
}

/** @type {(writes: (Omit<Write, 'at'> & { origin: Origin })[]) => void} */
function reportCommit(writes) {
  if (writes.length === 0) return;
  const origins = writes.map(({ origin }) => origin);
  const frames = new Map(origins.flatMap(({ stack }) => stack.map((frame) => [frame.site, frame])));
  reportStep(
    {
      type: 'commit',
      stack: [...frames.values()],
      writes: writes.map(({ origin, ...write }) => ({ ...write, at: origin.at })),
    },
    origins.map(({ work }) => work).find(Boolean),
    writes.map(({ verb, table }) => `${verb} ${table}`),
  );
}

/** @type {(origin: Origin, messages: Message[]) => void} */
function reportPublish({ at, work, stack }, messages) {
  if (messages.length === 0) return;
  const named = messages.map((each) => ({ ...each, destination: maskIds(each.destination), name: maskIds(each.name) }));
  const parts = named.map(({ destination, name }) => `${destination}/${name}`);
  reportStep({ type: 'publish', startedAt: at, stack, messages: named }, work, parts);
}

/** @type {(name: unknown) => string} Replaces the parts of a path or a name that may differ from run to run. */
function maskIds(name) {
  const isWord = (part) => /^(?:[a-z_-]{1,40}|(?:_?[A-Z]?[a-z]{2,})+|[A-Z_-]+|v\d|[a-z]+\d)$/.test(part);
  return String(name || '')
    .replace(/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[^/:]*(?:@|%40)[^/:]*/gi, '*')
    .replace(/[^/.:]+/g, (part) =>
      isWord(part) ? part : part.replace(/[^_-]+/g, (each) => (isWord(each) ? each : '*')),
    );
}

module.exports = { die, folder, launch, maskIds, now, readPlan, report, reportCommit, reportPublish, snapshot };
