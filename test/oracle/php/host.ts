import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { createStatements } from '../../../src/sql/create.js';
import { deliveryColumn, tableSpecs } from '../../../src/sql/tables.js';
import { repository } from '../../drivers/runtime.js';
import { installVendor } from '../../symfony/vendor.js';
import { all, type Caller, type Program } from './grammar.js';
import { startPair, type Pair } from './pair.js';
import { controllerOf, type Files } from './render.js';

/** What fails, and at which row's label or message's step. The connection breaks before the statement of that number. */
export type Fault = `${'write' | 'commit' | 'send' | 'outbox' | 'external' | 'timeout'} ${string}` | `break ${number}`;

export interface Case {
  readonly program: Program;
  readonly caller: Caller;
  readonly fault: Fault | null;
}

export interface Message {
  readonly step: string;
  /** The label of the row that it reports. */
  readonly about: string | null;
  /** Its class, other properties, bus and delay. */
  readonly content: { readonly classes: readonly string[] };
  readonly id: string | null;
  readonly isInTransaction: boolean;
  /** It was sent in a transaction that was then rolled back. */
  readonly isRolledBack: boolean;
  /** A write failed or was rolled back after it. False if its transaction had failed before, which it may tell of. */
  readonly meetsFailedWrite: boolean;
  /** The send failed. */
  readonly isRefused: boolean;
  /** The labels of the rows that another connection saw during the send. */
  readonly seen: readonly string[];
}

/** What another connection sees at one moment, and so what a kill would leave. */
export interface Snapshot {
  readonly items: readonly string[];
  /** The steps of the stored messages. */
  readonly rows: readonly string[];
}

export interface Outcome {
  readonly result: string;
  readonly error: string | null;
  /** The innermost error that `error` wraps. */
  readonly cause: string | null;
  readonly openTransactions: number;
  /** The labels of the committed rows. */
  readonly items: readonly string[];
  readonly sent: readonly Message[];
  /** How many statements the request has run. */
  readonly statements: number;
  /** The history of each transaction with its settings, and how often triggers have run and notified. */
  readonly triggerEffects: {
    readonly history: readonly string[];
    readonly runs: number;
    readonly notifications: number;
  };
  readonly external: readonly string[];
  /** The external calls that were made while a transaction was open. */
  readonly inTransaction: readonly string[];
  /** The external calls and the sends in their order, with the rows that another connection saw meanwhile. */
  readonly observed: readonly {
    readonly kind: 'call' | 'send';
    readonly step: string;
    readonly seen: readonly string[];
  }[];
  /** One after each statement, in a run without a fault. */
  readonly snapshots: readonly Snapshot[];
  /** What the relay then sent. */
  readonly relayed: readonly Message[];
  /** The errors of the rows that the relay did not send. */
  readonly stuck: readonly (string | null)[];
}

/** Runs projects on real Doctrine and Messenger, in a database of its own. */
export interface Host {
  /** Returns a function that runs cases in one PHP process. */
  load(files: Files): (cases: readonly Case[]) => Promise<Outcome[]>;
  /** Starts two PHP processes that run requests at the same time. */
  startPair(files: Files): Promise<Pair>;
  close(): Promise<void>;
}

const hostFolder = path.join(repository, 'test/oracle/php/host');

export async function createHost(php: string, serverUrl: string): Promise<Host> {
  const name = `oracle_${randomBytes(5).toString('hex')}`;
  const url = Object.assign(new URL(serverUrl), { pathname: `/${name}` }).href;
  const outbox = { ...tableSpecs.outbox, columns: [...tableSpecs.outbox.columns, deliveryColumn] };
  await execute(serverUrl, [`CREATE DATABASE ${name}`]);
  await execute(url, [
    ...createStatements(outbox, { schema: null, name: 'outbox', dialect: 'postgresql' }),
    readFileSync(path.join(hostFolder, 'schema.sql'), 'utf8'),
  ]);
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-oracle-'));
  const env = {
    ...process.env,
    DATABASE_URL: url,
    MESSENGER_TRANSPORT_DSN: 'recording://',
    OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
  };
  return {
    load(files) {
      const root = writeProject(mkdtempSync(path.join(folder, 'project-')), files);
      return async (cases) => {
        const file = path.join(root, 'cases.json');
        writeFileSync(file, JSON.stringify(cases.map(toRequest)));
        const args = ['-d', 'memory_limit=1G', path.join(hostFolder, 'main.php'), root, file];
        const { stdout } = await promisify(execFile)(php, args, { env, maxBuffer: 2 ** 28 });
        return JSON.parse(stdout) as Outcome[];
      };
    },
    startPair(files) {
      const root = writeProject(mkdtempSync(path.join(folder, 'project-')), files);
      return startPair(url, () => spawn(php, [path.join(hostFolder, 'main.php'), root], { env }));
    },
    async close() {
      rmSync(folder, { recursive: true, force: true });
      await execute(serverUrl, [`DROP DATABASE ${name} WITH (FORCE)`]);
    },
  };
}

export function writeProject(root: string, files: Files): string {
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), text);
  }
  installVendor(root, path.join(repository, 'test/symfony/packages'));
  return root;
}

export function toRequest({ program, caller, fault }: Case): object {
  const flags = all(program.body).flatMap((each) => ('isTaken' in each ? [[each.id, each.isTaken] as const] : []));
  return { controller: controllerOf(program), action: caller, flags: Object.fromEntries(flags), fault };
}

async function execute(url: string, statements: readonly string[]): Promise<void> {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  try {
    for (const statement of statements) await client.query(statement);
  } finally {
    await client.end();
  }
}
