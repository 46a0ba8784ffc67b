// Finds the hand-made providers of Nest's testing module, and takes their methods for stubs.
'use strict';
const { findHolder } = require('./patch.cjs');
const { isMock } = require('./publish.cjs');
const { captureStack, observe } = require('./replay.cjs');

const seen = new WeakSet();

function methodOf(holder, name) {
  const { value } = (holder && Object.getOwnPropertyDescriptor(holder, name)) || {};
  return typeof value === 'function' && !isMock(value) ? value : undefined;
}

/** Returns what finds a real class by its name: a provider's token, or what such a class has injected. */
function createLoader(tokens, global) {
  const { getMetadata = () => [] } = global.Reflect;
  const classes = new Set(tokens.flatMap((each) => [each, ...(getMetadata('design:paramtypes', each) || [])]));
  return (_file, className) => {
    const found = [...classes].filter((each) => Object(each).name === className);
    return found.length === 1 ? { [className]: found[0] } : null;
  };
}

function observeFakes(container, { names, global, placeOf }) {
  const providers = [...container.getModules().values()]
    .flatMap((module) => [...module.providers])
    .filter(([token]) => typeof token === 'function' && token.prototype !== undefined);
  const tokens = providers.map(([token]) => token);
  const runner = { global, loadActual: createLoader(tokens, global) };
  for (const [token, { instance }] of providers) {
    const { prototype } = token;
    if (Object(instance) !== instance || Object.getPrototypeOf(instance) === prototype) continue;
    for (const name of names) {
      const original = methodOf(findHolder(prototype, name), name);
      const holder = original === undefined ? null : findHolder(instance, name);
      const fake = methodOf(holder, name);
      if (fake === undefined || fake === original) continue;
      const stub = { runner, name, original, prototype, isHandMade: true, madeAt: placeOf(token) };
      Reflect.defineProperty(holder, name, { value: observe(fake, stub) });
    }
  }
}

/** @type {(exports: unknown, names: ReadonlySet<string>, global: object) => void} Takes a module that may be Nest's builder. */
function watchNest(exports, names, global) {
  const { prototype } = Object(Object(exports).TestingModuleBuilder);
  if (prototype === undefined || seen.has(prototype)) return;
  seen.add(prototype);
  const { compile, createModule, overrideProvider } = prototype;
  /** For each builder, where a token is overridden. The builder's own place stands for all other tokens. */
  const places = new WeakMap();
  const notingPlace = (method, keyOf) =>
    function (...args) {
      places.set(this, (places.get(this) || new Map()).set(keyOf(args), captureStack()));
      return Reflect.apply(method, this, args);
    };
  prototype.createModule = notingPlace(createModule, () => null);
  prototype.overrideProvider = notingPlace(overrideProvider, ([token]) => token);
  prototype.compile = async function (...args) {
    const compiled = await Reflect.apply(compile, this, args);
    const known = places.get(this) || new Map();
    observeFakes(this.container, { names, global, placeOf: (token) => known.get(token) || known.get(null) });
    return compiled;
  };
}

module.exports = { watchNest };
