// What a handler does on MySQL and MariaDB while another session has locked the outbox.
import { rmSync } from 'node:fs';
import type * as Mysql from 'mysql2/promise';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Service } from '../services/service.js';
import { joined, placeRuntime } from './runtime.js';
import { connect, createDatabase } from './server.js';

const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [{ id: newId(), payload: JSON.stringify(args), delivery: { destination: 'items', encoding: 'json' } }],
    args,
    result: Promise.resolve(),
  }),
};
const route = { type: 'item.added', transport: 'test', destinations: ['items'] };
const INSERT = 'INSERT INTO items (id) VALUES (?)';
/** Longer than any test, so that only the runtime's own limit ends a wait. */
const OWN_LIMIT = 100_000;

/** `rollsBack`: the server runs with `innodb_rollback_on_timeout`. */
export function describeLocks(name: string, engine: 'mysql' | 'mariadb', server: Service, rollsBack = false): void {
  describe.skipIf(!server.available)(`a locked outbox on ${name}`, () => {
    let runtime, database, pool, sent, statements;
    const publish = (id) => runtime.capture(bus, { send: async () => sent.push(id) }).send(id);
    const forms = {
      async explicit(id) {
        const { outboxEvent, transaction } = runtime.load('./outbox-event.js');
        const event = outboxEvent(route);
        await transaction(pool, async (tx) => {
          await tx.query(INSERT, [id]);
          await event.store(tx, () => publish(id));
        });
        await event.send();
      },
      scope: (id) =>
        runtime.withOutbox({ stage: 'dual-publish', events: [route], quiet: true, idleMs: Infinity }, async () => {
          await pool.query(INSERT, [id]);
          await publish(id);
        }),
    };
    /** Returns the function that ends the lock. */
    async function lock(statement: string): Promise<() => Promise<unknown>> {
      await runtime.flushSendNotes();
      const operator = await connect(engine, database.url);
      onTestFinished(() => operator.end());
      await operator.query(statement);
      return () => operator.query('ROLLBACK; UNLOCK TABLES');
    }
    const outcome = async () => ({
      sent,
      items: (await database.rows('items')).map(({ id }) => id),
      rows: (await database.rows('outbox')).length,
    });
    const lockRows = 'START TRANSACTION; SELECT id FROM outbox FOR UPDATE';

    beforeAll(async () => {
      runtime = joined(placeRuntime('mysql2', engine));
      database = await createDatabase(engine, server.url);
    });
    afterAll(async () => {
      await database.drop();
      rmSync(runtime.folder, { recursive: true });
    });
    beforeEach(async () => {
      [sent, statements] = [[], []];
      vi.spyOn(console, 'error').mockImplementation(() => undefined);
      await database.reset();
      pool = runtime.load<typeof Mysql>('mysql2/promise').createPool({ uri: database.url, connectionLimit: 1 });
      pool.pool.on('connection', (connection) => {
        connection.query(`SET SESSION innodb_lock_wait_timeout = ${OWN_LIMIT}`);
        const addCommand = connection.addCommand.bind(connection);
        connection.addCommand = (command) => (statements.push(command.sql ?? ''), addCommand(command));
      });
      pool = runtime.join(pool);
    });
    afterEach(async () => {
      await runtime.flushSendNotes();
      await pool.end();
      vi.restoreAllMocks();
    });

    describe.each(['explicit', 'scope'])('%s', (form) => {
      it('waits the full time for the table only once, and commits and sends without a row', async () => {
        const unlock = await lock('LOCK TABLES outbox WRITE');
        for (const id of ['a', 'b']) await forms[form](id);
        await unlock();
        expect(statements.filter((each) => /\block_wait_timeout = 2\b/.test(each))).toHaveLength(1);
        await forms[form]('c');
        expect(await outcome()).toEqual({ sent: ['a', 'b', 'c'], items: ['a', 'b', 'c', 'seed'], rows: 1 });
      });

      it.skipIf(rollsBack)("gives up on locked rows, and leaves the session's own limit", async () => {
        const unlock = await lock(lockRows);
        await forms[form]('a');
        await unlock();
        expect(await outcome()).toEqual({ sent: ['a'], items: ['a', 'seed'], rows: 0 });
        const [[{ seconds }]] = await pool.query('SELECT @@innodb_lock_wait_timeout AS seconds');
        expect(Number(seconds)).toBe(OWN_LIMIT);
      });

      it.runIf(rollsBack)('fails, and sends nothing, if the wait for a row has undone the write', async () => {
        await pool.query('SET SESSION innodb_lock_wait_timeout = 1');
        const unlock = await lock(lockRows);
        await expect(forms[form]('a')).rejects.toThrow();
        await unlock();
        expect(await outcome()).toEqual({ sent: [], items: ['seed'], rows: 0 });
      });
    });

    it.runIf(engine === 'mysql')('sets no variable if the session has a short limit', async () => {
      await pool.query('SET SESSION innodb_lock_wait_timeout = 2');
      statements.length = 0;
      await forms.explicit('a');
      expect(statements.filter((each) => /^SET (?!TRANSACTION)|\/\*M?!/.test(each))).toEqual([]);
    });

    it('goes on after a failed insert where there are no savepoints', async () => {
      const connection = await pool.pool.promise().getConnection();
      const real = connection.connection;
      connection.release();
      const addCommand = real.addCommand.bind(real);
      const refusal = "SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = 1235";
      real.addCommand = (command) =>
        addCommand(Object.assign(command, /SAVEPOINT/.test(command.sql ?? '') && { sql: refusal }));
      await database.withoutOutbox(async () => {
        for (const form of ['explicit', 'scope']) await forms[form](form);
      });
      expect(await outcome()).toEqual({ sent: ['explicit', 'scope'], items: ['explicit', 'scope', 'seed'], rows: 0 });
    });
  });
}
