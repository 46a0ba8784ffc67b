// Sees the commits of the MongoDB driver, through its command monitoring.
'use strict';
const { patch } = require('../patch.cjs');
const { reportCommit, snapshot } = require('./report.cjs');
const { findOrigin } = require('./units.cjs');

/** The verb of each command that writes, and what holds its values. */
const writers = new Map([
  ['insert', { verb: 'INSERT', pick: ({ documents }) => documents }],
  ['update', { verb: 'UPDATE', pick: ({ updates }) => updates.flatMap(({ q, u }) => [q, ...spread(u)]) }],
  ['delete', { verb: 'DELETE', pick: ({ deletes }) => deletes.map(({ q }) => q) }],
  ['findAndModify', { verb: 'UPDATE', pick: ({ query, update }) => [query, ...spread(update)] }],
]);

/** Returns the documents of an update's operators, such as `$set`, or the replacement. */
function spread(update = {}) {
  return Object.keys(update).some((key) => key.startsWith('$')) ? Object.values(update) : [update];
}

/** By request id. */
const running = new Map();
/** By session: its latest transaction, with the writes so far. */
const transactions = new Map();

function findTransaction({ lsid, txnNumber, autocommit }) {
  if (autocommit !== false) return null;
  const [session, number] = [JSON.stringify(lsid), String(txnNumber)];
  if (Object(transactions.get(session)).number !== number) transactions.set(session, { number, writes: [] });
  return transactions.get(session);
}

function onStarted({ requestId, commandName, command }) {
  const writer = writers.get(commandName);
  if (writer === undefined && commandName !== 'commitTransaction') return;
  const write = writer && {
    verb: writer.verb,
    table: String(command[commandName]),
    parameters: snapshot(writer.pick(command)),
    origin: findOrigin(),
  };
  running.set(requestId, { write, transaction: findTransaction(command) });
}

function onSucceeded({ requestId, reply }) {
  const { write, transaction } = running.get(requestId) || {};
  running.delete(requestId);
  if (write === undefined) return reportCommit(transaction ? transaction.writes.splice(0) : []);
  const { n = Object(reply.lastErrorObject).n, value, upserted = [] } = reply;
  if (!(n > 0)) return;
  const rows = snapshot([value, ...upserted].filter(Boolean));
  if (transaction === null) reportCommit([{ ...write, rows }]);
  else transaction.writes.push({ ...write, rows });
}

function watch(prototype) {
  patch(prototype, 'command', function (proceed) {
    this.monitorCommands = true;
    return proceed();
  });
  patch(prototype, 'emit', (proceed, name, event) => {
    if (name === 'commandStarted') onStarted(event);
    if (name === 'commandSucceeded') onSucceeded(event);
    if (name === 'commandFailed') running.delete(event.requestId);
    return proceed();
  });
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [{ methods: ['command', 'markAvailable'], watch }];

module.exports = { hooks };
