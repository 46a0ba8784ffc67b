// A test's own Sequelize has not passed through the service's `joinPool`. This file joins it, so that scopes see its writes.
'use strict';
const path = require('path');

const TEST_FILE = /(?:^|[\\/])(?:tests?|__tests__|spec|e2e|jest|vitest)[\\/]|[.-](?:test|spec)\.|(?:jest|vitest|tests?)[.-]setup|setup-?(?:jest|vitest|tests?)/i;

/** By the global object of a test file. Either may come first. */
const states = new WeakMap();
const watched = new WeakSet();

function stateOf(global) {
  if (!states.has(global)) states.set(global, { waiting: [], joinPool: null });
  return states.get(global);
}

function joinWaiting({ waiting, joinPool }) {
  if (joinPool === null) return;
  for (const database of waiting.splice(0))
    try {
      joinPool(database);
    } catch {
      // It is of another kind than the service's, such as SQLite. The proof then says that the scope saw no write.
    }
}

/** @type {(global: object, joinPool: Function) => void} The runtime calls this when it loads. */
function joinOwnDatabases(global, joinPool) {
  const state = stateOf(global);
  state.joinPool = state.joinPool || joinPool;
  joinWaiting(state);
}

/** One that the service itself makes and does not join stays as it is in production. */
function isMadeByTest() {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 50;
  const files = String(new Error().stack).match(/(?:file:\/\/)?(?:[A-Z]:\\|\/)[^\s():]+(?=:\d+)/g) || [];
  Error.stackTraceLimit = stackTraceLimit;
  const [maker] = files
    .map((file) => file.replace('file://', ''))
    .filter((file) => !/\bnode_modules\b/.test(file) && !file.startsWith(__dirname) && !file.startsWith('/modules/'));
  return maker !== undefined && TEST_FILE.test(path.relative(process.cwd(), maker));
}

/** @type {(request: unknown, exports: any, global: object) => void} Called for each module that is loaded. */
function watchDatabases(request, exports, global) {
  if (!/(?:^|\/)sequelize$/.test(String(request)) || typeof exports !== 'function' || watched.has(exports)) return;
  if (typeof exports.afterInit !== 'function') return;
  watched.add(exports);
  exports.afterInit((sequelize) => {
    if (!isMadeByTest()) return;
    stateOf(global).waiting.push(sequelize);
    joinWaiting(stateOf(global));
  });
}

module.exports = { joinOwnDatabases, watchDatabases };
