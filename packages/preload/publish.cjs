// The runtime passes each captured call through here.
'use strict';
const { AsyncLocalStorage } = require('async_hooks');
const { randomBytes } = require('crypto');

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

/** Returns the client with the destination of its scope's route, if it is a mock that lacks one. Otherwise null. */
function withDestination({ bus, call: { client, method, args }, routes }) {
  const [field] = (bus.clientFields || []).filter((name) => name === 'name' || name === 'entityPath');
  if (field === undefined || typeof Object(client)[field] === 'string') return null;
  if (!standIns.has(client) && !isMock(Object(client)[method])) return null;
  const own = routes.filter(({ transport }) => transport === bus.transport);
  const route = own.find(({ type }) => type === args[0]) || own[0];
  if (route === undefined || route.destinations.length === 0) return null;
  // The mock itself stays as it is, and still gets the call.
  return Object.create(client, { [field]: { value: route.destinations[0] } });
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
  const client = withDestination(publish);
  const named =
    client === null ? publish : { ...publish, call: { ...publish.call, client }, marks: { isNamedByRoute: true } };
  const stubCall = stubCalls.getStore();
  if (stubCall === undefined) return named;
  stubCall.hasPublished = true;
  if (!stubCall.isReplay) return named;
  const marks = { ...named.marks, isMocked: true, isReplayed: true };
  return { ...named, marks, send: (args, onSent) => dropSend(named, args, onSent) };
}

/** Returns what takes the place of the client that a wrapper makes, while it runs after its stub. Otherwise null. */
function standIn() {
  if (Object(stubCalls.getStore()).isReplay !== true) return null;
  const client = {};
  standIns.add(client);
  return client;
}

/** The real modules that are being loaded for a replay. The handler itself would not wait for them. */
const loads = new Set();

/** @type {(global: object) => void} Jest gives each test file a global object of its own. */
function attach(global) {
  global[Symbol.for('outboxify.preload.v1')] = { adapt, standIn, isLoading: () => loads.size > 0 };
}

module.exports = { attach, isMock, loads, standIns, stubCalls };
