// A test's own Sequelize has not passed through the service's `joinPool` or `registerDatabase`. This file passes it on.
'use strict';
const path = require('path');

const TEST_FILE =
  /(?:^|[\\/])(?:tests?|__tests__|spec|e2e|jest|vitest)[\\/]|[.-](?:test|spec)\.|(?:jest|vitest|tests?)[.-]setup|setup-?(?:jest|vitest|tests?)/i;

/** By the global object of a test file. Either may come first. */
const states = new WeakMap();
const watched = new WeakSet();

function stateOf(global) {
  if (!states.has(global)) states.set(global, { databases: [], joins: [] });
  return states.get(global);
}

function tryJoin(join, database) {
  try {
    join(database);
  } catch {
    // It is of another kind than the service's, such as SQLite. The proof then says that the scope saw no write.
  }
}

/** @type {(global: object, join: Function) => void} The runtime passes its `joinPool` and `registerDatabase` as they load. */
function joinOwnDatabases(global, join) {
  const { databases, joins } = stateOf(global);
  joins.push(join);
  for (const database of databases) tryJoin(join, database);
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
    const { databases, joins } = stateOf(global);
    databases.push(sequelize);
    for (const join of joins) tryJoin(join, sequelize);
  });
}

module.exports = { joinOwnDatabases, watchDatabases };
