import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { symfonyRuntimeChanges } from '../../../../src/outbox-code/symfony/whitelist.js';
import { openWorkspace } from '../../../../src/workspace/disk.js';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { installStack, phpString } from '../../../symfony/vendor.js';
import { service } from '../../service.js';
import { target, type Dialect, type Target } from '../../target.js';
import { planBundleOptions, type BundleOptions } from '../../../../src/outbox-code/common/bundle-config.js';

export const php = await service('php');

type Variables = Readonly<Record<string, string>>;

/** What a transport or the port was given. */
export interface Sent {
  readonly transport: string;
  readonly orderId: number | null;
  readonly eventId: string | null;
  readonly delay: number | null;
  readonly bus: string | null;
  /** The message, serialized. */
  readonly bytes: string;
}

export interface Row {
  readonly id: string;
  readonly status: string;
  readonly attempts: number;
  readonly error: string | null;
}

export interface Process {
  output(): string;
  kill(signal: NodeJS.Signals): void;
  readonly ended: Promise<{ readonly code: number | null; readonly stdout: string; readonly output: string }>;
}

export interface ShopOptions {
  /** The address of another server than the dialect's usual one. */
  readonly server?: string;
  /** Flags of `migration outbox`, `migration inbox` and `relay`. */
  readonly flags?: Readonly<Partial<Record<'outbox' | 'inbox' | 'relay', readonly string[]>>>;
  /** Creates the outbox and inbox with their migrations, not from the entities. */
  readonly migrates?: boolean;
  /** Stops before `outboxify relay`, so that only unconfirmed messages are sent. */
  readonly recovers?: boolean;
  /** Keeps the settings of a new relay. By default it repeats every message, as one of an earlier release does. */
  readonly repeatsOnRequest?: boolean;
  /** Changes the project before anything is generated. */
  readonly prepare?: (root: string, database: Target) => void | Promise<void>;
  /** Changes it before its container is built. */
  readonly finish?: (root: string) => void;
}

const imports = [
  ...['Call', 'Currency', 'Invoice', 'Line', 'Note', 'OrderPlaced', 'OrderShipped', 'Reminder', 'StockChanged'].map(
    (name) => `Acme\\Shop\\Message\\${name}`,
  ),
  'Acme\\Shop\\Bus\\EventBus',
  'Acme\\Shop\\Entity\\Purchase',
  'Acme\\Shop\\Outbox\\EventIdStamp',
  'Symfony\\Component\\Messenger\\Bridge\\Amqp\\Transport\\AmqpStamp',
  'Symfony\\Component\\Messenger\\Stamp\\DelayStamp',
  'Symfony\\Component\\Messenger\\Stamp\\DispatchAfterCurrentBusStamp',
  'Symfony\\Component\\Uid\\Uuid',
];

/** The application in `app/` with the generated outbox, inbox and relay, on a database of its own. */
export class Shop {
  readonly root = temporaryProject({});
  private scenarios = 0;

  private constructor(readonly database: Target) {}

  static async create(dialect: Dialect, options: ShopOptions = {}): Promise<Shop> {
    const { flags, prepare, finish, migrates, recovers } = options;
    const shop = new Shop(await target(dialect, options.server));
    cpSync(path.resolve('test/services/symfony/runtime/app'), shop.root, { recursive: true });
    installStack(shop.root, php.url);
    await prepare?.(shop.root, shop.database);
    for (const role of ['outbox', 'inbox'] as const)
      await shop.outboxify('migration', role, '--database', dialect, ...(flags?.[role] ?? []), '--write');
    shop.allow('outboxify-bundle');
    if (dialect !== 'sqlite' && recovers !== true)
      await shop.outboxify('relay', '--force', 'no scan needed', ...(flags?.relay ?? []), '--write');
    if (options.repeatsOnRequest !== true) shop.removeRepeatList();
    finish?.(shop.root);
    mkdirSync(shop.file('.'), { recursive: true });
    if (migrates === true) {
      await shop.run(String.raw`
        require ${phpString(path.resolve('test/services/migrations/doctrine/AbstractMigration.php'))};
        foreach (glob('migrations/*.php') as $file) {
          require $file;
          (new ('DoctrineMigrations\\'.basename($file, '.php'))($this->em->getConnection()))->execute('up', new Doctrine\DBAL\Schema\Schema());
        }
        (new Doctrine\ORM\Tools\SchemaTool($this->em))->createSchema([$this->em->getClassMetadata(Purchase::class)]);`);
      return shop;
    }
    await shop.run(
      `(new Doctrine\\ORM\\Tools\\SchemaTool($this->em))->createSchema($this->em->getMetadataFactory()->getAllMetadata());`,
    );
    return shop;
  }

  /** Returns a copy on the same database, whose container is yet to be built. */
  replicate(): Shop {
    const replica = new Shop(this.database);
    cpSync(this.root, replica.root, { recursive: true, filter: (file) => file !== path.join(this.root, 'var/cache') });
    return replica;
  }

  removeRepeatList(): void {
    this.configure({ repeat: null });
  }

  /** Sets options of the bundle. The container is built again at its next use. */
  configure(options: BundleOptions): void {
    for (const { file, after } of planBundleOptions(openWorkspace(this.root, { exclude: [] }), { root: '.' }, options))
      writeFileSync(path.join(this.root, file), after ?? '');
    rmSync(path.join(this.root, 'var/cache'), { recursive: true, force: true });
  }

  /** Empties the tables and forgets what was sent. */
  async reset(): Promise<void> {
    rmSync(this.file('.'), { recursive: true });
    mkdirSync(this.file('.'));
    for (const env of ['prod', 'test'])
      rmSync(path.join(this.root, 'var/cache', env, 'outbox'), { recursive: true, force: true });
    await this.database.run('DELETE FROM outbox; DELETE FROM inbox; DELETE FROM purchase');
  }

  /** Runs a command with the application's own `DATABASE_URL`, and returns what it prints. */
  async outboxify(...args: string[]): Promise<string> {
    // `relay` changes the bundle's options, which are compiled into the container.
    if (args[0] === 'relay') rmSync(path.join(this.root, 'var/cache'), { recursive: true, force: true });
    const result = await outboxify(args, { cwd: this.root, env: { DATABASE_URL: this.databaseUrl() } });
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  }

  /** Starts `bin/console`. It is killed when the test ends. */
  start(args: readonly string[], env: Variables = {}): Process {
    const started = this.spawn(args, env);
    onTestFinished(() => started.kill('SIGKILL'));
    return started;
  }

  async console(args: readonly string[], env: Variables = {}): Promise<string> {
    const { code, stdout, output } = await this.spawn(args, env).ended;
    expect(code, output).toBe(0);
    return stdout;
  }

  /** Runs PHP statements inside ScenarioCommand, and returns what they return. */
  async run(code: string, env: Variables = {}): Promise<unknown> {
    const file = this.file(`scenario-${(this.scenarios += 1)}.php`);
    writeFileSync(file, `<?php\n${imports.map((name) => `use ${name};`).join('\n')}\n${code}\nreturn null;\n`);
    return JSON.parse(await this.console(['scenario', file], env));
  }

  /** Runs the relay until nothing is due. */
  relay(env: Variables = {}): Promise<string> {
    return this.console(['app:outbox:dispatch', '--once'], env);
  }

  /** Runs what the purge units run. */
  purge(env: Variables): Process['ended'] {
    const PATH = `${path.dirname(php.url)}:${process.env['PATH'] ?? ''}`;
    return this.spawn([], { PATH, ...env }, ['sh', 'deploy/outbox-purge.sh']).ended;
  }

  /** A file in the folder that the application's transports watch. */
  file(name: string): string {
    return path.join(this.root, 'var/work', name);
  }

  sent(): readonly Sent[] {
    const text = existsSync(this.file('sent.jsonl')) ? readFileSync(this.file('sent.jsonl'), 'utf8') : '';
    return text
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Sent);
  }

  async rows(): Promise<readonly Row[]> {
    const id = this.database.dialect === 'postgresql' ? "replace(id::text, '-', '')" : 'lower(hex(id))';
    const rows = await this.database.query(
      `SELECT ${id} AS id, status, attempts, last_error AS error FROM outbox ORDER BY 1`,
    );
    const dashed = (hex: unknown): string => String(hex).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    return rows.map((row) => ({ ...row, id: dashed(row['id']) }) as Row);
  }

  async purchases(): Promise<readonly unknown[]> {
    return (await this.database.query('SELECT id FROM purchase ORDER BY id')).map(({ id }) => id);
  }

  /** Moves times of all rows into the past. */
  async age(table: string, columns: readonly string[], seconds: number): Promise<void> {
    const changes = columns.map((column) => `${column} = ${column} - INTERVAL '${seconds}' SECOND`);
    await this.database.run(`UPDATE ${table} SET ${changes.join(', ')}`);
  }

  /** Keeps the hold of a backlog from running out during the action, however slow the machine is. */
  async whileHeld(action: () => Promise<unknown>): Promise<void> {
    await this.age('outbox', ['available_at'], -3600);
    await action();
    await this.age('outbox', ['available_at'], 3600);
  }

  private allow(runtime: string): void {
    const messages = ['OrderPlaced', 'OrderShipped', 'StockChanged', 'Reminder', 'Document'];
    const { newFiles } = symfonyRuntimeChanges(
      openWorkspace(this.root, { exclude: [] }),
      { root: '.', outbox: 'src/Outbox', runtime },
      { messages: messages.map((name) => `Acme\\Shop\\Message\\${name}`), ports: ['Acme\\Shop\\Bus\\EventBus'] },
    );
    mkdirSync(path.join(this.root, 'src/Outbox/Routes'));
    for (const { file, content } of newFiles) writeFileSync(path.join(this.root, file), content);
  }

  databaseUrl(): string {
    const { dialect, url } = this.database;
    if (dialect === 'sqlite') return `sqlite:///${url}`;
    return dialect === 'postgresql'
      ? `${url.replace(/^\w+:/, 'pgsql:')}?serverVersion=15&charset=utf8`
      : `${url.replace(/^\w+:/, 'pdo-mysql:')}?charset=utf8mb4`;
  }

  private spawn(
    args: readonly string[],
    variables: Variables,
    [program, script]: readonly [string, string] = [php.url, 'bin/console'],
  ): Process {
    const env = {
      ...process.env,
      DATABASE_URL: this.databaseUrl(),
      AMQP_DSN: 'file://rabbit',
      WORK_DIR: this.file('.'),
      COLUMNS: '500',
      ...variables,
    };
    const child = spawn(program, [script, ...args], { cwd: this.root, env });
    let [stdout, output] = ['', ''];
    child.stdout.on('data', (chunk) => (stdout += String(chunk)));
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    return {
      output: () => output,
      kill: (signal) => void child.kill(signal),
      ended: new Promise((resolve) => child.once('close', (code) => resolve({ code, stdout, output }))),
    };
  }
}
