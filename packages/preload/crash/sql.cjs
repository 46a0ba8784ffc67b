// Sees the commits of pg, mysql2 and mariadb. The server's answer says whether rows have changed, and whether they are committed.
'use strict';
const { patch } = require('../patch.cjs');
const { reportCommit, snapshot } = require('./report.cjs');
const { bindToUnit, findOrigin } = require('./units.cjs');

const maxRows = 200;
const name = '(?:"[^"]+"|`[^`]+`|\\w+)';
const target = new RegExp(
  `(?<!\\b(?:FOR|KEY|DO|ON|THEN)\\s+)\\b(?:(INSERT|REPLACE|MERGE)\\s+(?:IGNORE\\s+)?INTO|(UPDATE)|(DELETE)\\s+FROM)\\s+(?:ONLY\\s+|IGNORE\\s+)?(?:${name}\\.)*(${name})`,
  'gi',
);
const standardText = /\bE'(?:[^'\\]+|\\[^])*'?|'[^']*'|--.*|\/\*[^]*?\*\//g;
const mysqlText = /'(?:[^'\\]+|\\[^])*(?:'|$)|-- .*|\/\*[^]*?\*\//g;

/** Returns a statement with the writes that it may make. */
function readStatement(text, parameters, isMysql) {
  const sql = String(text);
  const code = isBlock(sql) ? sql : sql.replace(isMysql ? mysqlText : standardText, ' ');
  const targets = [...code.matchAll(target)];
  const shared = { sql, isMysql, origin: findOrigin(targets.length > 0), rows: [] };
  const writes = targets.map(([, insert, update, , table]) => ({
    ...shared,
    verb: insert ? 'INSERT' : update ? 'UPDATE' : 'DELETE',
    table: table.replace(/["`]/g, ''),
    parameters: snapshot(parameters),
  }));
  return { sql, writes, rows: shared.rows, settings: /\bset_config\(/i.test(code) ? snapshot(parameters) : null };
}

const isBlock = (sql) => /^\s*DO\s/i.test(sql);

/** Marks a savepoint among the pending writes, or drops those after it. */
function noteSavepoint(pending, sql = '') {
  const [, isRollback, savepoint] = /^\s*(ROLLBACK\s+TO\s+)?(?:SAVEPOINT\s+|(?<=TO\s+))([^\s;]+)/i.exec(sql) || [];
  if (savepoint !== undefined && !isRollback) pending.push(savepoint);
  if (isRollback && pending.includes(savepoint)) pending.length = pending.lastIndexOf(savepoint) + 1;
}

const commit = (pending) => reportCommit(pending.filter((each) => typeof each !== 'string'));

const statements = new WeakMap();
const sessions = new WeakMap();

/** pg has renamed these fields, and warns of a use of the old names. */
const readField = (client, field) => client[`_${field}` in client ? `_${field}` : field];

function listenToPostgres(client) {
  let [pending, columns, settings, isRolledBack] = [[], [], [], false];
  const active = () => statements.get(readField(client, 'activeQuery')) || { writes: [], rows: [] };
  const on = (event, listener) => client.connection.prependListener(event, listener);
  // A batch of statements binds its values by itself.
  patch(client.connection, 'bind', (proceed, { values = [] } = {}) => {
    for (const write of values.length === 0 ? [] : active().writes)
      if (write.parameters === null) Object.assign(write, { sql: undefined, parameters: { ...snapshot(values) } });
    return proceed();
  });
  on('rowDescription', ({ fields }) => (columns = fields.map((field) => field.name)));
  on('dataRow', ({ fields }) => {
    const { writes, rows } = active();
    if (writes.length > 0 && rows.length < maxRows)
      rows.push(snapshot(Object.fromEntries(columns.map((column, at) => [column, fields[at]]))));
  });
  on('errorMessage', () => (isRolledBack = true));
  on('commandComplete', ({ text: tag }) => {
    isRolledBack = tag === 'ROLLBACK';
    noteSavepoint(pending, active().sql);
    settings = active().settings || settings;
    if (/ [1-9]\d*$/.test(tag)) pending.push(...active().writes.splice(0));
    // A block takes no parameters. Its values are in the settings that a statement before it has made.
    if (tag === 'DO')
      pending.push(...active().writes.map((write) => ({ ...write, sql: undefined, parameters: { ...settings } })));
  });
  on('readyForQuery', ({ status }) => {
    if (status !== 'I') return;
    const writes = pending;
    pending = [];
    if (!isRolledBack) commit(writes);
  });
}

function watchPostgres(prototype) {
  let isQueuing = false;
  patch(prototype, 'query', function (proceed, ...args) {
    // pg-native has no such connection.
    if (!sessions.has(this) && this.connection !== undefined) sessions.set(this, listenToPostgres(this));
    isQueuing = true;
    try {
      return proceed(args.map(bindToUnit));
    } finally {
      isQueuing = false;
    }
  });
  // `query` calls this when it has queued its statement, to which it returns no reference.
  patch(prototype, '_pulseQueryQueue', function (proceed) {
    const [query] = isQueuing ? readField(this, 'queryQueue').slice(-1) : [];
    isQueuing = false;
    if (query !== undefined) statements.set(query, readStatement(query.text, query.values, false));
    return proceed();
  });
}

const inTransactionFlag = 1;

/** `result` has the headers of the answer, or rows, or both. Rows come without a status, which is then as it was. */
function onMysqlResult(connection, { sql, writes, rows }, result, status) {
  if (!sessions.has(connection)) sessions.set(connection, { pending: [], status: 0 });
  const session = sessions.get(connection);
  noteSavepoint(session.pending, sql);
  const parts = [result].flat().filter(Boolean);
  const headers = parts.filter((each) => each.affectedRows !== undefined);
  const changes = headers.filter(({ affectedRows }) => affectedRows > 0);
  const made = changes.filter(({ insertId }) => insertId > 0).map(({ insertId }) => ({ id: insertId }));
  if (writes.length > 0 && (headers.length > 0 ? changes : parts).length > 0) {
    rows.push(...snapshot((headers.length > 0 ? made : parts).slice(0, maxRows)));
    session.pending.push(...writes);
  }
  [session.status] = [status, ...headers.map(({ serverStatus }) => serverStatus).reverse(), session.status].filter(
    (each) => each !== undefined,
  );
  if (session.status & inTransactionFlag) return;
  const pending = session.pending.splice(0);
  if (!/^\s*ROLLBACK\b/i.test(sql)) commit(pending);
}

/** The server has rolled the transaction back. */
function onMysqlError(connection, error) {
  if (Object(error).errno === 1213) sessions.delete(connection);
}

function watchMysql2(prototype) {
  patch(prototype, 'addCommand', function (proceed, command) {
    if (typeof command.sql !== 'string' || statements.has(command)) return proceed();
    const statement = readStatement(command.sql, command.parameters, true);
    statements.set(command, statement);
    const callback = bindToUnit(command.onResult);
    if (typeof callback !== 'function') command.on('result', (result) => onMysqlResult(this, statement, result));
    else
      command.onResult = (error, result, ...rest) => {
        if (error) onMysqlError(this, error);
        else onMysqlResult(this, statement, result);
        return callback.call(command, error, result, ...rest);
      };
    return proceed();
  });
}

function watchMariadb(prototype) {
  for (const method of ['query', 'prepareExecute', 'changeTransaction', 'batch'])
    patch(prototype, method, function (proceed, call, resolve, reject) {
      if (typeof resolve !== 'function') return proceed();
      const statement = readStatement(call.sql, call.values, true);
      const onResult = (result) => {
        onMysqlResult(this, statement, result, this.info.status);
        return resolve(result);
      };
      const onError = (error) => {
        onMysqlError(this, error);
        return reject(error);
      };
      return proceed([call, bindToUnit(onResult), bindToUnit(onError)]);
    });
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [
  { methods: ['query', '_pulseQueryQueue'], watch: watchPostgres },
  { methods: ['addCommand', 'unprepare', 'handlePacket'], watch: watchMysql2 },
  { methods: ['query', 'prepareExecute', 'changeTransaction'], watch: watchMariadb },
];

module.exports = { hooks };
