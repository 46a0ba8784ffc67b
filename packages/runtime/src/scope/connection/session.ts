// Keeps session settings, such as a role or a search path, separate for the borrowers that share a scope's connection.

import { performance } from 'perf_hooks';
import { propertyOf } from '../../common/reflection.js';
import type { Runner } from '../../store/run.js';
import type { Connection, Pool, Sql, Statement } from '../../core/connection/pool.js';

type Values = Map<string, unknown>;

/** What one borrower has set on its connection, such as a tenant, a role or a search path. */
export class BorrowerSettings {
  values: Values = new Map();
  /** True if its last statement changed a setting, as a reset before the release does. */
  endsWithChange = false;
  /** When its last statement ended; null before the first. */
  activeAt: number | null = null;
}

/** The settings of a connection that several borrowers share. Each statement runs with those of its own borrower. */
export class Session {
  /** A borrower that may have set something that cannot be read. No other can use the connection until it has left. */
  holder: BorrowerSettings | null = null;
  isChanged = false;
  hasUnknownSettings = false;
  /** What a borrower gets for each setting that it has not changed. */
  private readonly defaults: Values = new Map();
  /** What the connection is known to have now. */
  private readonly current: Values = new Map();
  /** Defaults that a listener has set at the real checkout, for a borrower that is still there. Others must not get them. */
  private readonly reserved = new Map<string, BorrowerSettings>();

  private readonly dialect: Pool['dialect'];

  constructor(dialect: Pool['dialect']) {
    this.dialect = dialect;
  }

  run<T>(borrower: BorrowerSettings, statement: Statement, sql: Sql, send: () => Promise<T>): Promise<T> {
    const mayChange = statement.changes !== undefined || statement.isBareCall === true || this.holder !== null;
    if (mayChange || this.defaults.size + borrower.values.size > 0)
      return this.runWithSettings(borrower, statement, sql, send);
    borrower.endsWithChange = false;
    borrower.activeAt ??= performance.now();
    return send();
  }

  private async runWithSettings<T>(
    borrower: BorrowerSettings,
    statement: Statement,
    sql: Sql,
    send: () => Promise<T>,
  ): Promise<T> {
    const { kind, changes, isBareCall } = statement;
    const names = typeof changes === 'object' ? changes : [];
    // PostgreSQL takes no other statement between an error and the rollback.
    if (kind !== 'rollBackTo' && this.defaults.size + borrower.values.size + names.length > 0)
      await this.switchTo(borrower, sql, names);
    // A function that is called right after the checkout is probably one that sets the tenant.
    if (changes === 'unknown' || (isBareCall === true && borrower.activeAt === null)) this.holder = borrower;
    this.isChanged ||= changes !== undefined;
    this.hasUnknownSettings ||= this.holder !== null;
    const result = await send();
    const changed = changes === 'all' || kind === 'rollBackTo' ? Array.from(this.defaults.keys()) : names;
    if (changed.length > 0) await this.read(sql, changed, borrower.values);
    for (const name of statement.isOfListener === true ? names : [])
      if (borrower.values.get(name) === this.defaults.get(name)) this.reserved.set(name, borrower);
    borrower.endsWithChange = changes !== undefined;
    borrower.activeAt = performance.now();
    return result;
  }

  /** Gives the connection a borrower's settings. `upcoming` are those that it is about to change. */
  async switchTo({ values }: BorrowerSettings, sql: Sql, upcoming: readonly string[] = []): Promise<void> {
    const { defaults, current } = this;
    const unread = Array.from(values.keys())
      .concat(upcoming)
      .filter((name) => !defaults.has(name));
    if (unread.length > 0) await this.read(sql, unread, defaults);
    // Undo in reverse order, since a role may lack the right to change what was set before it.
    const undone = Array.from(defaults)
      .filter(([name]) => !values.has(name))
      .map(([name, value]): [string, unknown] => [name, this.reserved.has(name) ? null : value]);
    for (const [name, value] of undone.reverse().concat(Array.from(values))) {
      if (current.has(name) && current.get(name) === value) continue;
      this.isChanged = true;
      await this.write(sql, name, value);
      current.set(name, value);
    }
  }

  /** If the borrower's last statement changed a setting, its settings become the defaults. Otherwise they are discarded. */
  release(borrower: BorrowerSettings): void {
    if (this.holder === borrower) this.holder = null;
    this.reserved.forEach((owner, name) => owner === borrower && this.reserved.delete(name));
    if (borrower.endsWithChange) borrower.values.forEach((value, name) => this.defaults.set(name, value));
  }

  /** Called after a rollback, which on PostgreSQL also undoes settings. */
  invalidate(): void {
    this.current.clear();
  }

  /** Returns the handle for the last statements of a transaction. If a tenant's role may not run one, the login role does. */
  handleOf({ handle, sql }: Connection): Connection['handle'] {
    if (sql === undefined || !this.defaults.has('role') || this.current.get('role') === 'none') return handle;
    const runner: unknown = {
      async runStatement(statement: string, values: readonly unknown[]): Promise<unknown> {
        const send = (): Promise<unknown> => (handle as unknown as Runner).runStatement(statement, values);
        await sql.control(['SAVEPOINT outbox_role']);
        return send().catch(async (error: unknown) => {
          if (propertyOf(error, 'code') !== insufficientPrivilege) throw error;
          await sql.control(['ROLLBACK TO SAVEPOINT outbox_role', 'SET LOCAL ROLE NONE']);
          return send();
        });
      },
    };
    return runner as Connection['handle'];
  }

  private async read(sql: Sql, names: readonly string[], into: Values): Promise<void> {
    const isMysql = this.dialect === 'mysql';
    const columns = names.map((name, at) => `${isMysql ? name : `current_setting($${at + 1}, true)`} AS v${at}`);
    const [row = {}] = await sql.select<object>(`SELECT ${columns.join(', ')}`, isMysql ? [] : names);
    const found: unknown[] = Object.values(row);
    names.forEach((name, at) => [into, this.current].forEach((values) => values.set(name, found[at])));
  }

  private async write(sql: Sql, name: string, value: unknown): Promise<void> {
    if (this.dialect !== 'mysql') await sql.select('SELECT set_config($1, $2, false)', [name, value]);
    else if (name !== 'database()') {
      // A driver may return a number as text, which a numeric system variable does not take.
      const text = String(value).replace(/^null$/, 'DEFAULT');
      const isLiteral = name.startsWith('@@') && /^(?:\d+|DEFAULT)$/.test(text);
      await sql.select(`SET ${name} = ${isLiteral ? text : '?'}`, isLiteral ? [] : [value]);
    } else if (typeof value === 'string') await sql.control([`USE \`${value.replace(/`/g, '``')}\``]);
  }
}

const insufficientPrivilege = '42501';
