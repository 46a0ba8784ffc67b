import { invocation, shellWord } from '../core/invocation.js';
import type { Target } from '../plan/next.js';
import type { Database } from '../workspace/data-source.js';

/** One question, as data. */
export interface Question {
  readonly message: string;
  readonly choices: readonly Choice[];
  /** The value of the choice that is marked at the start. Missing: the first. */
  readonly preselected?: string | undefined;
}

export interface Choice {
  readonly value: string;
  readonly label: string;
  /** Shown while the choice is marked. */
  readonly about?: string;
}

/** How a person is asked. */
export interface Asker {
  /** Returns the value of a choice. */
  choose(question: Question): Promise<string>;
  /** Empty: no answer. */
  text(message: string): Promise<string>;
  /** What is typed is not shown. Empty: no answer. */
  secret(message: string): Promise<string>;
}

export const BACK: Choice = { value: 'back', label: 'Back' };

export const DATABASES: readonly { readonly value: Database; readonly label: string }[] = [
  { value: 'postgresql', label: 'PostgreSQL' },
  { value: 'mysql', label: 'MySQL' },
  { value: 'mariadb', label: 'MariaDB' },
  { value: 'sqlite', label: 'SQLite' },
];

/** Returns a command as a person would type it. */
export function commandLine({ args }: Pick<Target, 'args'>): string {
  return [invocation, ...args.map(shellWord)].join(' ');
}

/** Asks for one of some items. Null: the person goes back. */
export async function chooseAmong<T>(
  asker: Asker,
  message: string,
  { items, labelOf }: { readonly items: readonly T[]; readonly labelOf: (item: T) => string },
): Promise<T | null> {
  if (items.length === 1) return items[0] ?? null;
  const choices = items.map((item, index) => ({ value: String(index), label: labelOf(item) }));
  return items[Number(await asker.choose({ message, choices: [...choices, BACK] }))] ?? null;
}
