// Runs the real wrapper after a test's stub of it, so that its message is stored. `publish.cjs` drops the send.
'use strict';
const { appendFileSync } = require('fs');
// Taken now, because a test may fake the timers later.
const { clearTimeout: cancel, setImmediate: defer, setTimeout: schedule } = require('timers');
const { fileURLToPath } = require('url');
const { Missing, runExcerpt } = require('./excerpt.cjs');
const { findByCall, findByText, folder, isCompiledFrom, plan } = require('./plan.cjs');
const { newClient, newLogger, stubCalls } = require('./publish.cjs');

/**
 * @typedef {import('./plan.cjs').Wrapper} Wrapper
 * @typedef {object} Runner
 * @property {object} global
 * @property {(file: string, className: string | null) => unknown} loadActual Returns a module past its mock, or null if the test has never run it.
 * @typedef {object} Stub
 * @property {Runner} runner
 * @property {Error} madeAt
 * @property {string} [name] With `original`: what it has replaced.
 * @property {Function} [original]
 * @property {object} [prototype] That of the real class, if the stub is on an object of another.
 * @property {boolean} [isHandMade] It is a plain function, not the mock of a library.
 * @property {Function} [firstBehaviour] What a spy of Jest or Vitest does until the test gives it something else.
 */

/** A wrapper may wait for a broker that the tests do not have. */
const patienceMs = 1_500;
const stalled = new Set();
const keyOf = ({ file, className, name }) => `${file} ${className} ${name}`;
const stalledReason = Symbol('stalled');

/** @type {WeakMap<Function, Stub>} */
const stubs = new WeakMap();

/** The text of a stack is only made when it is read, so this is cheap enough for every mock. */
function captureStack() {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 30;
  const error = new Error();
  Error.stackTraceLimit = limit;
  return error;
}

/** @type {(error: Error) => string} The first frame in the project. */
function siteOf({ stack }) {
  const sites = String(stack)
    .split('\n')
    .map((line) => (/^\s*at (?:.*? \(|async )?(.+:\d+:\d+)\)?$/.exec(line) || [])[1]);
  const site = sites.find((each) => each && !each.includes(__dirname) && !/^node:|^internal|node_modules/.test(each));
  return site === undefined ? '' : site.startsWith('file:') ? fileURLToPath(site) : site;
}

/** @type {(mock: Function, stub: Partial<Stub>) => Function} Returns the mock as the code is to call it. */
function observe(mock, stub) {
  const known = stubs.get(mock);
  if (known !== undefined) {
    if (known.original === undefined) Object.assign(known, stub);
    return mock;
  }
  // A spy on a hand-made fake hides the same real function.
  const { isHandMade, original, prototype, runner } = stubs.get(stub.original) || {};
  const hidden = isHandMade === true ? { original, prototype, runner } : {};
  const observed = new Proxy(mock, { apply: (_, self, args) => onCall(observed, self, args, mock) });
  stubs.set(observed, { ...stub, ...hidden, madeAt: stub.madeAt || captureStack() });
  return observed;
}

function onCall(observed, self, args, mock) {
  const stub = stubs.get(observed);
  const callMock = () => Reflect.apply(mock, self, args);
  const tracing = stub.runner.global[Symbol.for('outboxify.trace.v1')];
  const trace = tracing && tracing.current.getStore();
  noteStubbedScope(stub);
  // An older runtime would not drop the send.
  if (!trace || !trace.isRecording || trace.steps.stubs === undefined) return callMock();
  const wrapper = findWrapper(observed, self);
  if (wrapper === undefined) return callMock();
  const outer = stubCalls.getStore();
  // The test expects no call from the replay of another wrapper.
  if (outer !== undefined && outer.isReplay) return callReal({ stub, wrapper, self, args });
  const state = { isReplay: false, hasPublished: false };
  const isSpy = isPlainSpy(mock, stub);
  let hasWaited = false;
  defer(() => (hasWaited = true));
  const result = stubCalls.run(state, callMock);
  const follow = (value) => {
    if (outer !== undefined && state.hasPublished) outer.hasPublished = true;
    // A spy has passed the call on.
    const replaying = state.hasPublished || isSpy ? null : replay({ stub, wrapper, self, args, hasWaited }, trace);
    if (outer !== undefined && replaying !== null) outer.hasPublished = true;
    return replaying === null ? value : stub.runner.global.Promise.resolve(replaying).then(() => value);
  };
  // A stub that fails stands for a send that fails.
  return isThenable(result) ? result.then(follow) : follow(result);
}

/** @type {(mock: Function, stub: Stub) => boolean} True for a spy that has no behaviour of its own. */
function isPlainSpy(mock, { original, firstBehaviour, isHandMade }) {
  if (original === undefined || isHandMade === true) return false;
  if (mock.isSinonProxy === true) return !('callsFake' in mock);
  const behaviour = mock.getMockImplementation();
  return behaviour === firstBehaviour || behaviour === original;
}

function isThenable(value) {
  return typeof Object(value).then === 'function';
}

function findWrapper(observed, self) {
  const { name, original } = stubs.get(observed);
  const known = original === undefined ? undefined : findByText(name, original);
  if (known !== undefined) return known;
  const hasReceiver = Object(self) === self;
  // A library for deep mocks puts a proxy of its own around the mock, which still has the same record of calls.
  const isMethod = (each) => Object(self[each]).mock === observed.mock;
  const called = findByCall(siteOf(captureStack()), isMethod, hasReceiver);
  if (called === undefined || original === undefined || isBound(original)) return called;
  // The stub has replaced something else than the source shows, which must not be run.
  return called.publishes && called.effect === null ? undefined : called;
}

/** @type {(value: Function) => boolean} Such a function has no text, and needs no `this`. */
function isBound({ name }) {
  return name.startsWith('bound ');
}

/** A stub of a handler keeps its scope from running, so no record can tell of it. */
function noteStubbedScope(stub) {
  if (stub.isNoted === true || stub.original === undefined) return;
  stub.isNoted = true;
  if (/\b(?:withOutbox|dualPublish|storeOnly)\b/.test(Function.prototype.toString.call(stub.original)))
    appendFileSync(`${folder}/${process.pid}.stubs`, `${stub.name} ${siteOf(stub.madeAt)}\n`);
}

/** Its message is the field of `this` that is missing, if that is the cause. */
class Unreachable extends Error {}

/** Returns a promise if the caller has to wait, or else null. It never fails: the trace gets the reason. */
function replay(call, trace) {
  const { stub, wrapper, hasWaited } = call;
  const note = (obstacle) =>
    void trace.add('stubs', { name: wrapper.name, site: siteOf(stub.madeAt), hasWaited, ...obstacle });
  const noteError = (error) => note(toObstacle(error));
  if (!wrapper.publishes) note({ obstacle: 'writes' });
  else if (wrapper.effect !== null) note({ obstacle: 'effect', effect: wrapper.effect });
  else if (!plan.runsWrappers) note({ obstacle: 'breaks-tests' });
  else if (stalled.has(keyOf(wrapper))) noteError(stalledReason);
  else
    try {
      const result = stubCalls.run({ isReplay: true, hasPublished: false }, () => callReal(call));
      if (isThenable(result)) return inTime(result, wrapper).then(() => note({}), noteError);
      note({});
    } catch (error) {
      noteError(error);
    }
  return null;
}

function toObstacle(error) {
  if (error === stalledReason) return { obstacle: 'stalls' };
  if (error instanceof Missing) return { obstacle: 'unreachable', missing: error.message || undefined };
  if (error instanceof Unreachable) return { obstacle: 'unreachable', field: error.message || undefined };
  return { obstacle: 'throws', error: String(Object(Object(error).constructor).name) };
}

function inTime(promise, wrapper) {
  return new Promise((resolve, reject) => {
    const timer = schedule(() => {
      stalled.add(keyOf(wrapper));
      reject(stalledReason);
    }, patienceMs);
    Promise.resolve(promise)
      .then(resolve, reject)
      .then(() => cancel(timer));
  });
}

function callReal({ stub, wrapper, self, args }) {
  if (!wrapper.publishes || wrapper.effect !== null) throw new Unreachable();
  if (stub.original !== undefined && isBound(stub.original)) return stub.original(...args);
  const hasFields = Object.keys(wrapper.fields).every((name) => Object(self)[name] !== undefined);
  const { original, prototype, runner } = stub;
  if (prototype !== undefined) return Reflect.apply(original, standInFor(prototype, wrapper, runner), args);
  if (original !== undefined)
    return Reflect.apply(original, hasFields ? self : standInFor(Object.getPrototypeOf(self), wrapper, runner), args);
  const { file, className, excerpt } = wrapper;
  const exports = runner.loadActual(file, className) || (excerpt && runExcerpt(excerpt, file, runner));
  const owner = findOwner(exports, wrapper);
  if (owner === undefined) throw new Unreachable();
  const isReal = hasFields && Object.prototype.isPrototypeOf.call(owner, self);
  return Reflect.apply(owner[wrapper.name], isReal ? self : standInFor(owner, wrapper, runner), args);
}

/** Returns the module, exported object, class or prototype that has a wrapper. */
function findOwner(exports, wrapper) {
  if (exports === null) return undefined;
  const { name, className } = wrapper;
  const values = [exports, exports.default, exports[className], ...Object.values(exports)].map(Object);
  const owners = [...values.flatMap((each) => [each, Object(each.prototype)]), { [name]: exports.default || exports }];
  return owners.find((owner) => isCompiledFrom(wrapper, owner[name]));
}

/** Makes the `this` of a wrapper whose class the test never constructs. */
function standInFor(owner, { fields, constants, delegates }, runner) {
  const self = Object.assign(Object.create(owner), constants);
  for (const { field, name, file, className } of delegates) {
    const wrapper = plan.wrappers.find(
      (each) => each.name === name && each.file === file && each.className === className,
    );
    if (wrapper === undefined) throw new Unreachable(field);
    const value = { ...self[field], [name]: (...args) => callReal({ stub: { runner }, wrapper, args }) };
    Object.defineProperty(self, field, { value, configurable: true });
  }
  for (const [name, role] of Object.entries(fields)) {
    if (self[name] !== undefined) continue;
    if (role === 'other') throw new Unreachable(name);
    Object.defineProperty(self, name, { value: role === 'logger' ? newLogger() : newClient() });
  }
  return self;
}

module.exports = { captureStack, observe };
