import { statementsOf } from '../../tables/sql/tokens.js';

/** How a migration tool runs a migration on PostgreSQL. */
interface Habit {
  /** Looked for in the name of the file and its text. */
  readonly isOne: RegExp;
  /** `own`: in a transaction of its own or of all; `shared`: all statements go to the server as one, which is a transaction if they are several. */
  readonly by: 'own' | 'shared' | 'none';
  /** What turns it off in the migration itself. */
  readonly off?: RegExp;
}

/** The first that fits counts. Of a tool that is not here, nothing is said. */
const habits: readonly Habit[] = [
  { isOne: /^--\s*migrate:up/im, by: 'own', off: /^--\s*migrate:up.*\btransaction:\s*false/im },
  { isOne: /^--\s*\+goose Up/im, by: 'own', off: /\+goose NO TRANSACTION/i },
  { isOne: /^--\s*Up Migration/im, by: 'own' },
  { isOne: /--> statement-breakpoint/, by: 'own' },
  { isOne: /^\S*migrations\/[^/\s]+\/migration\.sql\n/, by: 'shared' },
  { isOne: /^\S*\.up\.sql\n/, by: 'shared' },
  { isOne: /^\S*\.sql\n/, by: 'none' },
  { isOne: /\bpgm\b|node-pg-migrate/, by: 'own', off: /\bnoTransaction\s*\(/ },
  { isOne: /\bMigrationInterface\b/, by: 'own', off: /\btransaction\s*(?::\s*boolean\s*)?=\s*false/ },
  { isOne: /@mikro-orm|\bAbstractMigration\b/, by: 'own', off: /\bisTransactional\b/ },
  { isOne: /\bIlluminate\\/, by: 'own', off: /\$withinTransaction\s*=\s*false/ },
  { isOne: /query_?interface/i, by: 'none' },
  { isOne: /\bkysely\b/i, by: 'own' },
  { isOne: /\bknex\b/i, by: 'own', off: /\btransaction\s*:\s*false/ },
];

/** Switches of a whole project, in the configuration of its tool or in its scripts. */
export const TRANSACTIONS_OFF =
  /\bdisableTransactions\b|\bmigrationsTransactionMode\s*:\s*['"]none|\btransactional\s*:\s*false|\bno-?transaction\b|\bsingleTransaction\s*:\s*false/i;

/** Whether the migration tool opens a transaction around the migration, as far as is known. */
export function isInTransaction(file: string, text: string): boolean {
  const whole = `${file}\n${text}`;
  const habit = habits.find(({ isOne }) => isOne.test(whole));
  if (habit === undefined || habit.off?.test(text) === true)
    return /^\s*(?:begin|start\s+transaction)\b[^;]*;/im.test(text) && habit === undefined;
  if (habit.by === 'none') return /^\s*(?:begin|start\s+transaction)(?:\s+(?:work|transaction))?\s*;/im.test(text);
  return habit.by === 'own' || statementsOf(text, 'postgresql').length > 1;
}
