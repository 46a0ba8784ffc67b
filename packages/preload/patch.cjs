// How the preloads of `prove` and `crash` get hold of a library.
'use strict';
const Module = require('module');

/**
 * Replaces a method, if there is one. `around` gets what calls the old one, then the arguments. The old one gets the same
 * arguments, unless it is passed a list of others.
 * @type {(owner: object, name: string, around: (proceed: (args?: unknown[]) => any, ...args: any[]) => unknown) => void}
 */
function patch(owner, name, around) {
  const method = owner[name];
  if (typeof method !== 'function') return;
  owner[name] = function (...args) {
    return around.call(this, (others = args) => Reflect.apply(method, this, others), ...args);
  };
}

/** @type {(listener: (request: string, exports: any) => void) => void} Calls back after each `require` that Node serves. */
function onRequire(listener) {
  patch(Module, '_load', (proceed, request) => {
    const exports = proceed();
    listener(request, exports);
    return exports;
  });
}

/** @type {(object: unknown, name: string) => object | null} Returns the object or prototype that has a property. */
function findHolder(object, name) {
  let holder = Object(object);
  while (holder !== null && !Object.prototype.hasOwnProperty.call(holder, name)) holder = Object.getPrototypeOf(holder);
  return holder;
}

module.exports = { findHolder, onRequire, patch };
