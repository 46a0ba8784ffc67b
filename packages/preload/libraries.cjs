// Finds the stubs of Sinon, Jest and Vitest as they are made.
'use strict';
const Module = require('module');
const { types } = require('util');
const vm = require('vm');
const { watchDatabases } = require('./databases.cjs');
const { watchNest } = require('./nest.cjs');
const { onRequire, patch } = require('./patch.cjs');
const { isCompiledFrom, plan, withStandIns } = require('./plan.cjs');
const { attach, isMock } = require('./publish.cjs');
const { captureStack, observe } = require('./replay.cjs');

/** @typedef {import('./replay.cjs').Runner} Runner */

const { defineProperty } = Object;

/** The source files that Jest's present test has run. Loading any other could open a connection that its mock was to prevent. */
const loaded = new Set();

/** @type {(mock: Function, runner: Runner) => Function} Its methods such as `mockResolvedValue` return the mock itself. */
function observeChained(mock, runner) {
  const observed = observe(mock, { runner });
  if (observed === mock) return mock;
  for (const name of Object.keys(mock).filter((each) => /^mock[A-Z]/.test(each)))
    patch(mock, name, (proceed) => {
      const result = proceed();
      return result === mock ? observed : result;
    });
  return observed;
}

/** @type {(factory: unknown, runner: Runner) => unknown} Takes the plain functions of a module's factory for stubs. */
function observeFactory(factory, runner) {
  if (typeof factory !== 'function') return factory;
  const stub = { runner, isHandMade: true, madeAt: captureStack() };
  const names = new Set(['default', ...plan.wrappers.map(({ name }) => name)]);
  // A factory may pass on the real functions.
  const isFake = (value) =>
    typeof value === 'function' &&
    !isMock(value) &&
    !/^class\b/.test(Function.prototype.toString.call(value)) &&
    !plan.wrappers.some((wrapper) => isCompiledFrom(wrapper, value));
  const observeFakes = (exports) => {
    const values = Object.values(Object.getOwnPropertyDescriptors(Object(exports))).map(({ value }) => value);
    for (const owner of [exports, ...values].map(Object).flatMap((each) => [each, Object(each.prototype)]))
      for (const name of names) {
        const { value } = Object(Object.getOwnPropertyDescriptor(owner, name));
        if (isFake(value)) Reflect.defineProperty(owner, name, { value: observe(value, stub) });
      }
    return isFake(exports) ? observe(exports, stub) : exports;
  };
  return (...args) => {
    const exports = factory(...args);
    return types.isPromise(exports) ? exports.then(observeFakes) : observeFakes(exports);
  };
}

/**
 * Sinon is loaded in many ways, but always installs a stub with `defineProperty`. It then checks that the stub itself is in
 * place, and only after that defines its `restore`.
 */
function watchSinon(names) {
  const runner = { global: globalThis, loadActual: () => null };
  const installing = new WeakMap();
  Object.defineProperty = function (object, name, descriptor) {
    const { value } = names.has(name) ? descriptor : {};
    if (isMock(value) && value.isSinonProxy === true && typeof object[name] === 'function' && !isMock(object[name]))
      installing.set(value, { owner: object, name, original: object[name] });
    if (name === 'restore' && installing.has(object)) {
      const { owner, ...stub } = installing.get(object);
      installing.delete(object);
      replace(owner, stub.name, observe(object, { runner, ...stub }));
    }
    return defineProperty(object, name, descriptor);
  };
}

/** Jest's own modules are loaded outside the sandbox of a test file, in the main process and in each worker. */
function watchJest(names) {
  let runtime = null;
  const seen = new WeakSet();
  const loadActual = (file) => (loaded.has(file) ? runtime.requireActual(file, file) : null);
  const runnerOf = ({ _environmentGlobal: global }) => {
    attach(global);
    return { global, loadActual };
  };
  const watchMocker = ({ prototype }) => {
    patch(prototype, '_makeComponent', function (proceed, { type }) {
      const runner = runnerOf(this);
      return type === 'function' ? observeChained(proceed(), runner) : proceed();
    });
    patch(prototype, 'spyOn', function (proceed, object, name, access) {
      const original = names.has(name) && access === undefined ? Object(object)[name] : undefined;
      const mock = proceed();
      if (original === undefined || isMock(original)) return mock;
      return observe(mock, { runner: runnerOf(this), name, original, firstBehaviour: mock.getMockImplementation() });
    });
  };
  const watchRuntime = ({ prototype }) => {
    patch(prototype, 'setMock', function (proceed, from, name, factory, ...rest) {
      return proceed([from, name, observeFactory(factory, { global: this._environment.global, loadActual }), ...rest]);
    });
    patch(prototype, 'requireModule', function (proceed, _from, request) {
      if (runtime !== this) {
        loaded.clear();
        attach(this._environment.global);
      }
      // eslint-disable-next-line @typescript-eslint/no-this-alias
      runtime = this;
      const exports = proceed();
      if (isNestBuilder(request)) watchNest(exports, names, this._environment.global);
      watchDatabases(request, exports, this._environment.global);
      return exports;
    });
  };
  onRequire((request, exports) => {
    const found = request === 'jest-mock' ? exports.ModuleMocker : request === 'jest-runtime' ? exports.default : null;
    if (typeof found !== 'function' || seen.has(found)) return;
    seen.add(found);
    (request === 'jest-mock' ? watchMocker : watchRuntime)(found);
  });
  // Jest up to 29 compiles a module as a script, and later versions as a function.
  patch(vm, 'compileFunction', (proceed, _code, _parameters, options) => {
    loaded.add(Object(options).filename);
    return proceed();
  });
  vm.Script = new Proxy(vm.Script, {
    construct(target, args, newTarget) {
      loaded.add(Object(args[1]).filename);
      return Reflect.construct(target, args, newTarget);
    },
  });
}

/** Vitest runs each module of the project through `vm`. By then it has put its API on the global object. */
function watchVitest(names) {
  const seen = new WeakSet();
  const once = (object, work) => {
    if (object === undefined || seen.has(object)) return;
    seen.add(object);
    work(object);
  };
  const findVi = () => Object(globalThis.__vitest_index__).vi;
  // `vi.importActual` would take longer than `store` waits for a publisher.
  const modules = new Map();
  const runner = { global: globalThis, loadActual: (file) => modules.get(file) || null };
  const watchVi = (vi) => {
    patch(vi, 'fn', (proceed) => observeChained(proceed(), runner));
    patch(vi, 'spyOn', (proceed, object, name, access) => {
      const original = names.has(name) && access === undefined ? Object(object)[name] : undefined;
      const mock = proceed();
      if (original === undefined || isMock(original)) return mock;
      replace(object, name, observe(mock, { runner, name, original, firstBehaviour: mock.getMockImplementation() }));
      return mock;
    });
  };
  const watchMocker = (mocker) => {
    patch(mocker, 'queueMock', (proceed, id, importer, factory, ...rest) =>
      proceed([id, importer, observeFactory(factory, runner), ...rest]),
    );
    patch(mocker, 'mockObject', (proceed) => {
      const mocked = proceed();
      const values = [mocked, ...Object.values(Object(mocked))].map(Object);
      for (const owner of values.flatMap((each) => [each, Object(each.prototype)]))
        for (const name of [...names].filter((each) => isMock(owner[each])))
          replace(owner, name, observe(owner[name], { runner }));
      return mocked;
    });
  };
  patch(vm, 'runInThisContext', (proceed, code, options) => {
    once(findVi(), watchVi);
    once(globalThis.__vitest_mocker__, watchMocker);
    const run = proceed();
    if (!isViteModule(code)) return run;
    return (...args) => {
      modules.set(
        options.filename,
        args.find((each) => Object(each)[Symbol.toStringTag] === 'Module'),
      );
      return run(...args);
    };
  });
}

function isViteModule(code) {
  return /^'use strict';async \([^)]*__vite_ssr_exports__/.test(code);
}

function isNestBuilder(request) {
  return /^\.\/testing-module\.builder(?:\.js)?$/.test(request);
}

/** For the modules that Node loads itself. */
function watchNode(names) {
  onRequire((request, exports) => {
    if (isNestBuilder(request)) watchNest(exports, names, globalThis);
    watchDatabases(request, exports, globalThis);
  });
  const compile = Module.prototype._compile;
  Module.prototype._compile = function (code, file, ...rest) {
    return compile.call(this, withStandIns(code, file), file, ...rest);
  };
}

function replace(object, name, value) {
  Reflect.defineProperty(object, name, { value, writable: true, configurable: true });
}

/** @type {(names: ReadonlySet<string>) => void} `names` are those of the project's handlers and wrappers. */
function watchLibraries(names) {
  watchJest(names);
  watchNode(names);
  watchSinon(names);
  watchVitest(names);
  Module.syncBuiltinESMExports();
}

module.exports = { watchLibraries };
