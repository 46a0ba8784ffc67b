// The runtime passes each captured call through here.
'use strict';
const { AsyncLocalStorage } = require('async_hooks');
const { randomBytes } = require('crypto');
const { joinOwnDatabases } = require('./databases.cjs');

/**
 * Set during the call of a stub, and with `isReplay` while the real wrapper runs after it.
 * @type {AsyncLocalStorage<{ isReplay: boolean, hasPublished: boolean }>}
 */
const stubCalls = new AsyncLocalStorage();

/** Empty objects in the place of a client that the test never made. */
const standIns = new WeakSet();

/** @type {(value: unknown) => boolean} */
function isMock(value) {
  if (typeof value !== 'function') return false;
  return value.isSinonProxy === true || Array.isArray(Object(value.mock).calls);
}

/** @type {() => string} */
function newId() {
  return randomBytes(16)
    .toString('hex')
    .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');
}

/**
 * Returns a mock as the runtime should read it: with the destination of its scope's route if it lacks one, and without the
 * mock functions that `createMock` has for every setting. Null for any other client.
 */
function readMock({ bus, call: { client, method, args }, routes }) {
  if (!standIns.has(client) && !isMock(Object(client)[method])) return null;
  const [field] = (bus.clientFields || []).filter((name) => name === 'name' || name === 'entityPath');
  const own = routes.filter(({ transport }) => transport === bus.transport);
  const route = own.find(({ type }) => type === args[0]) || own[0];
  const isNamed = field === undefined || typeof client[field] === 'string';
  const destination = isNamed || route === undefined ? undefined : route.destinations[0];
  const get = (_, name) => {
    if (name === field && destination !== undefined) return destination;
    return name !== method && isMock(client[name]) ? undefined : client[name];
  };
  // The mock itself stays as it is, and still gets the call.
  return { client: new Proxy(Object.create(client), { get }), isNamedByRoute: destination !== undefined };
}

/** Returns what the client would, without calling it. */
function dropSend({ bus, call }, args, onSent) {
  if (onSent !== undefined) onSent();
  let result;
  try {
    result = bus.read({ ...call, args }, newId).result;
  } catch {
    result = Promise.resolve();
  }
  return call.isBlock === true ? Promise.resolve(result) : result;
}

/** See `Preload` in the runtime's `prove/trace.ts`. */
function adapt(publish) {
  const mock = readMock(publish);
  const marks = mock !== null && mock.isNamedByRoute ? { isNamedByRoute: true } : publish.marks;
  const named = mock === null ? publish : { ...publish, call: { ...publish.call, client: mock.client }, marks };
  const stubCall = stubCalls.getStore();
  if (stubCall === undefined) return named;
  stubCall.hasPublished = true;
  if (!stubCall.isReplay) return named;
  const replayed = { ...marks, isMocked: true, isReplayed: true };
  return { ...named, marks: replayed, send: (args, onSent) => dropSend(named, args, onSent) };
}

function newClient() {
  const ready = () => Promise.resolve();
  const client = { waitUntilReady: ready, isReady: ready };
  standIns.add(client);
  return client;
}

function newLogger() {
  return new Proxy({}, { get: () => () => {} });
}

/** Returns what takes the place of the client that a wrapper makes, while it runs after its stub. Otherwise null. */
function standIn() {
  return Object(stubCalls.getStore()).isReplay === true ? newClient() : null;
}

/** @type {(global: object) => void} Jest gives each test file a global object of its own. */
function attach(global) {
  global[Symbol.for('outboxify.preload.v2')] = {
    adapt,
    standIn,
    joinOwnDatabases: (joinPool) => joinOwnDatabases(global, joinPool),
  };
}

module.exports = { attach, isMock, newClient, newLogger, stubCalls };
