/** Triggers on `items` that can tell how its writes are grouped into transactions, and how often each one runs. */
import pg from 'pg';
import type { TestDatabase } from '../drivers/server.js';

export const triggerNames = ['history', 'notify', 'sequence', 'deferred-constraint'] as const;

export type TriggerName = (typeof triggerNames)[number];

/** What the triggers did in one run. */
export interface Triggered {
  readonly versions: number;
  readonly notifications: number;
  /** How many numbers were taken from the sequence, also by writes that failed. */
  readonly numbers: number;
}

export interface Triggers {
  /** Leaves only the given triggers active. */
  enable(names: readonly TriggerName[]): Promise<void>;
  /** Begins a run, and returns what ends it. The write of the item `violator` violates the deferred constraint. */
  start(violator: string | null): Promise<() => Promise<Triggered>>;
  close(): Promise<void>;
}

const nothing: Triggered = { versions: 0, notifications: 0, numbers: 0 };

/** Returns those of a program's triggers that the database has. */
export function findTriggers(engine: TestDatabase['engine'], names: readonly TriggerName[] = []): TriggerName[] {
  return names.filter((name) => engine === 'postgresql' || (engine === 'mariadb' && name === 'sequence'));
}

const postgresSchema = `
CREATE SEQUENCE numbers;
CREATE TABLE versions (made_at timestamptz DEFAULT now(), made_by bigint DEFAULT txid_current(), PRIMARY KEY (made_at, made_by));
CREATE TABLE owners (id text PRIMARY KEY);
CREATE TABLE claims (owner text);
CREATE TABLE violators (id text)`;

const postgresBodies: Record<TriggerName, string> = {
  // One version for each transaction, as system versioning keeps them.
  history: 'INSERT INTO versions DEFAULT VALUES ON CONFLICT DO NOTHING;',
  // PostgreSQL delivers equal notifications of one transaction once.
  notify: "PERFORM pg_notify('items', 'added');",
  sequence: "PERFORM nextval('numbers');",
  // The constraint does not hold between the two statements, which is what it is deferred for.
  'deferred-constraint': `INSERT INTO claims VALUES (NEW.id);
    INSERT INTO owners SELECT NEW.id WHERE NEW.id NOT IN (SELECT id FROM violators) ON CONFLICT DO NOTHING;`,
};

/** `used` are the triggers that any program enables. The runtime does less on a database without a deferred constraint. */
export async function createTriggers(database: TestDatabase, used: readonly TriggerName[]): Promise<Triggers> {
  if (database.engine === 'postgresql') return createOnPostgres(database, used);
  if (database.engine === 'mariadb') return createOnMariadb(database);
  return { enable: async () => undefined, start: async () => async () => nothing, close: async () => undefined };
}

async function createOnPostgres({ url, query }: TestDatabase, used: readonly TriggerName[]): Promise<Triggers> {
  const listener = new pg.Client({ connectionString: url });
  let notifications = 0;
  let isEnabled = false;
  listener.on('notification', ({ payload }) => (notifications += Number(payload === 'added')));
  await listener.connect();
  await listener.query(`${postgresSchema}; LISTEN items`);
  if (used.includes('deferred-constraint'))
    await query('ALTER TABLE claims ADD FOREIGN KEY (owner) REFERENCES owners DEFERRABLE INITIALLY DEFERRED');
  // Notifications arrive in the order of their commits, and the listener's own precedes the answer to its statement.
  const read = async (before = ''): Promise<Triggered> => {
    const select = "SELECT (SELECT count(*) FROM versions) AS versions, nextval('numbers') AS number";
    const results = await listener.query(`${before} NOTIFY items, 'read'; ${select}`);
    const [{ versions, number }] = [results].flat().at(-1).rows;
    return { versions: Number(versions), notifications, numbers: Number(number) };
  };
  return {
    async enable(names) {
      if (!isEnabled && names.length === 0) return;
      isEnabled = names.length > 0;
      await query(`DROP FUNCTION IF EXISTS on_item CASCADE;
        CREATE FUNCTION on_item() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN ${names.map((name) => postgresBodies[name]).join('\n')} RETURN NEW; END $$;
        CREATE TRIGGER on_item BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION on_item()`);
    },
    async start(violator) {
      if (!isEnabled) return async () => nothing;
      const emptied = ['versions', 'claims', 'owners', 'violators'].map((table) => `DELETE FROM ${table};`).join(' ');
      const first = await read(`${emptied} INSERT INTO violators VALUES ('${violator ?? ''}');`);
      return async () => {
        const last = await read('DELETE FROM violators;');
        const numbers = last.numbers - first.numbers - 1;
        return { versions: last.versions, notifications: last.notifications - first.notifications, numbers };
      };
    },
    close: () => listener.end(),
  };
}

async function createOnMariadb({ query }: TestDatabase): Promise<Triggers> {
  let isEnabled = false;
  const takeNumber = async (): Promise<number> => Number((await query('SELECT nextval(numbers) AS n'))[0]['n']);
  await query('CREATE SEQUENCE numbers');
  return {
    async enable(names) {
      if (isEnabled === names.includes('sequence')) return;
      isEnabled = !isEnabled;
      const trigger = 'TRIGGER on_item BEFORE INSERT ON items FOR EACH ROW DO nextval(numbers)';
      await query(isEnabled ? `CREATE ${trigger}` : 'DROP TRIGGER on_item');
    },
    async start() {
      if (!isEnabled) return async () => nothing;
      const first = await takeNumber();
      return async () => ({ ...nothing, numbers: (await takeNumber()) - first - 1 });
    },
    close: async () => undefined,
  };
}
