import type { LiveTrigger, Partitions, Surroundings } from '../sql/live.js';

/** A trigger; PostgreSQL keeps its code in a function. */
export type Trigger = LiveTrigger & { readonly calls: string | null; readonly args: string; readonly isOn: boolean };

/** What else has a say in the rows of a table, as the migrations so far have made it. */
export interface Beside extends Pick<
  Surroundings,
  'rewrites' | 'foreignKeys' | 'checks' | 'heirs' | 'isVacuumed' | 'onConflict'
> {
  readonly triggers: readonly Trigger[];
  readonly hasRowSecurity: boolean;
  /** `isOpen`: it shows every row to everybody. */
  readonly policies: readonly { readonly name: string; readonly isOpen: boolean }[];
  /** Null: the table has no partitions. */
  readonly by: Partitions['by'] | null;
}

/** Those that have a name, and are dropped by it. */
export type NamedBeside = 'triggers' | 'rewrites' | 'foreignKeys' | 'checks' | 'policies';

export const nothingBeside: Beside = {
  triggers: [],
  rewrites: [],
  foreignKeys: [],
  checks: [],
  heirs: [],
  policies: [],
  hasRowSecurity: false,
  isVacuumed: true,
  onConflict: null,
  by: null,
};

/** Lists grow, and what has the name of an old one takes its place; the rest is replaced. */
export function withBeside(known: Beside, more: Partial<Beside>): Beside {
  const grown = <T extends { readonly name: string }>(old: readonly T[], added: readonly T[] = []): readonly T[] => [
    ...old.filter(({ name }) => !added.some((each) => each.name === name)),
    ...added,
  ];
  return {
    ...known,
    ...more,
    heirs: [...known.heirs, ...(more.heirs ?? [])],
    triggers: grown(known.triggers, more.triggers),
    rewrites: grown(known.rewrites, more.rewrites),
    foreignKeys: grown(known.foreignKeys, more.foreignKeys),
    checks: grown(known.checks, more.checks),
    policies: grown(known.policies, more.policies),
  };
}

export function withoutNamed(known: Beside, lists: readonly NamedBeside[], name: string): Beside {
  const left = <T extends { readonly name: string }>(list: NamedBeside, all: readonly T[]): readonly T[] =>
    lists.includes(list) ? all.filter((each) => each.name.toLowerCase() !== name.toLowerCase()) : all;
  return {
    ...known,
    triggers: left('triggers', known.triggers),
    rewrites: left('rewrites', known.rewrites),
    foreignKeys: left('foreignKeys', known.foreignKeys),
    checks: left('checks', known.checks),
    policies: left('policies', known.policies),
  };
}

/** As the rules of the check look at it. `functions`: the code of those that the migrations make. */
export function toSurroundings(
  beside: Beside,
  { functions, bounds }: { readonly functions: ReadonlyMap<string, string>; readonly bounds: readonly string[] },
): Surroundings {
  const { triggers, policies, hasRowSecurity, by, ...same } = beside;
  return {
    ...same,
    hasRowSecurity: hasRowSecurity && !policies.some(({ isOpen }) => isOpen),
    partitions: by === null ? null : { by, bounds },
    triggers: triggers
      .filter(({ isOn }) => isOn)
      .map(({ calls, args, body, isOn: _, ...trigger }) => ({
        ...trigger,
        body:
          calls === null
            ? body
            : [body, calls, functions.get(calls.toLowerCase()) ?? '', args].filter((part) => part !== '').join(' '),
      })),
  };
}
