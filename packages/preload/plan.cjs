// What `prove` has found in the source, in the folder of the present pass.
'use strict';
const { existsSync, readFileSync } = require('fs');

/** @typedef {import('../../src/prove/wrappers.js').Wrapper} Wrapper */

const folder = process.env.OUTBOX_TRACE || __dirname;
const planFile = `${folder}/wrappers.json`;

/** @type {import('../../src/prove/preload.js').PreloadPlan | null} */
const plan = existsSync(planFile) ? JSON.parse(readFileSync(planFile, 'utf8')) : null;

/** @type {(wrapper: Wrapper, value: unknown) => boolean} */
function isCompiledFrom({ marks }, value) {
  if (typeof value !== 'function') return false;
  const words = new Set(Function.prototype.toString.call(value).match(/[\w$]+/g));
  return marks.every((mark) => words.has(mark));
}

/**
 * Returns the wrapper that a function is. Among namesakes that look alike, one with an effect counts.
 * @type {(name: string, value: unknown) => Wrapper | undefined}
 */
function findByText(name, value) {
  const found = plan.wrappers.filter((each) => each.name === name && isCompiledFrom(each, value));
  return found.find(({ effect, publishes }) => effect !== null || !publishes) || found[0];
}

/**
 * Returns the wrapper that the source calls at a site.
 * @type {(site: string, isMethod: (name: string) => boolean, hasReceiver: boolean) => Wrapper | undefined}
 */
function findByCall(site, isMethod, hasReceiver) {
  const [, file, line, column] = /^(.*):(\d+):(\d+)$/.exec(site) || [];
  const found = plan.wrappers.filter(({ name, className, calls }) =>
    calls.some((call) => {
      const isBeforeArguments = +line < call.lastLine || (+line === call.lastLine && +column <= call.lastColumn);
      const isHere = call.file === file && +line >= call.line && isBeforeArguments;
      return isHere && (hasReceiver ? isMethod(name) : className === null);
    }),
  );
  // With several implementations, nothing tells which one the mock replaces.
  return found.length === 1 ? found[0] : undefined;
}

module.exports = { findByCall, findByText, folder, isCompiledFrom, plan };
