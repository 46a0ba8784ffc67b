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

const standIn = "globalThis[Symbol.for('outboxify.preload.v2')].standIn()";

/**
 * Returns a file's code, in which a wrapper that runs after its stub does not make its client. Any other call still does.
 * Code that a compiler has changed stays as it is.
 * @type {(code: string, file: string) => string}
 */
function withStandIns(code, file) {
  const clients = plan.wrappers.flatMap((each) => (each.file === file ? each.madeClients : []));
  const texts = new Map(clients.map(({ start, text }) => [start, text]));
  let changed = code;
  for (const [start, text] of [...texts].sort(([a], [b]) => b - a)) {
    if (!changed.startsWith(text, start)) return code;
    changed = `${changed.slice(0, start)}${standIn} || (${text})${changed.slice(start + text.length)}`;
  }
  return changed;
}

/** @type {(wrapper: Wrapper, value: Function) => boolean} True if this very function has a stand-in for each client. */
function hasStandIns({ madeClients }, value) {
  const code = Function.prototype.toString.call(value);
  return madeClients.length > 0 && madeClients.every(({ text }) => code.includes(`${standIn} || (${text})`));
}

/**
 * Returns the wrapper that a function is. Among namesakes that look alike, one with an effect counts.
 * @type {(name: string, value: unknown) => Wrapper | undefined}
 */
function findByText(name, value) {
  const found = plan.wrappers
    .filter((each) => each.name === name && isCompiledFrom(each, value))
    .map((each) => (hasStandIns(each, value) ? { ...each, effect: null } : each));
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

module.exports = { findByCall, findByText, folder, isCompiledFrom, plan, withStandIns };
