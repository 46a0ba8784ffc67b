import type { TablesConfig } from '../../../core/config.js';
import type { DatabaseConnection } from '../connection.js';
import type { OwnStatements } from './statements.js';

/** What the probes have measured. */
export interface Evidence {
  readonly claims: readonly Claim[];
  /** Null: there is no outbox. */
  readonly workers: Workers | null;
  /** What the inbox got wrong, one sentence each. */
  readonly mistakes: readonly string[];
}

/** How a database is tried. */
export interface Probe {
  outbox(url: string, connection: DatabaseConnection, options: ProbeSubject): Promise<Omit<Evidence, 'mistakes'>>;
  inbox(connection: DatabaseConnection, options: ProbeSubject): Promise<Evidence['mistakes']>;
}

export interface ProbeSubject {
  readonly tables: TablesConfig;
  readonly statements: OwnStatements;
}

/** One claim out of a backlog. */
export interface Claim {
  /** `generic`: planned without the values, as PostgreSQL does for a statement that is used often. */
  readonly plan: 'custom' | 'generic';
  readonly claimed: number;
  /** Pages of PostgreSQL, rows of MySQL and MariaDB. */
  readonly read: number;
}

/** Two relays at once, and a handler that stores an event meanwhile. */
export interface Workers {
  readonly first: number;
  /** Null: it waited for the first one. */
  readonly second: number | null;
  readonly shared: number;
  readonly isProducerHeld: boolean;
}

/** Rows that one claim asks for. */
export const batchSize = 100;
/** Rows that wait, behind as many that were sent. Enough for a plan that sorts or reads them all to show. */
export const backlog = 30_000;
/** What a claim may read for each row that it gets: some pages of the index, one of the table. A backlog that is read whole takes many times that. */
export const readsPerRow = 8;

/** What is delivered to the inbox, and whether it is the first time. A consumer of null must be refused. */
export const deliveries: readonly {
  readonly event: 1 | 2;
  readonly consumer: string | null;
  readonly isFirst: boolean;
  readonly mistake: string;
}[] = [
  { event: 1, consumer: 'Facture', isFirst: true, mistake: 'the first delivery of a message counts as a copy' },
  { event: 1, consumer: 'Facture', isFirst: false, mistake: 'a message that is delivered twice is processed twice' },
  { event: 2, consumer: 'Facture', isFirst: true, mistake: 'a second message of one consumer counts as a copy' },
  { event: 1, consumer: 'Shipping', isFirst: true, mistake: 'the message of a second consumer counts as a copy' },
  { event: 1, consumer: 'facture', isFirst: true, mistake: "'Facture' and 'facture' count as one consumer" },
  { event: 1, consumer: 'Facturé', isFirst: true, mistake: "'Facture' and 'Facturé' count as one consumer" },
  { event: 1, consumer: 'Facture ', isFirst: true, mistake: "'Facture' and 'Facture ' count as one consumer" },
  {
    event: 1,
    consumer: `${'orders.'.repeat(26)}a`,
    isFirst: true,
    mistake: 'a consumer with a long name counts as another one',
  },
  {
    event: 1,
    consumer: `${'orders.'.repeat(26)}b`,
    isFirst: true,
    mistake: 'two consumers whose long names begin alike count as one',
  },
  { event: 1, consumer: null, isFirst: false, mistake: 'a message without a consumer is taken' },
];

export const eventIds = {
  1: '0190a3f0-0000-7000-8000-000000000001',
  2: '0190a3f0-0000-7000-8000-000000000002',
} as const;
