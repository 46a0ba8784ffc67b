import type { FunctionFact } from '../../ir/facts.js';
import { NotRead } from '../sql/cursor.js';
import type { Module } from './run.js';

/** What an expression of a migration comes to, as far as the code alone tells. */
export type Value =
  | {
      readonly kind: 'text';
      readonly text: string;
      /** Line that it begins in. */ readonly line: number;
      /** The file that the line is one of. */ readonly file?: string;
      /** Its line breaks are none of the file. */ readonly isOneLine?: boolean;
    }
  | { readonly kind: 'plain'; readonly value: number | boolean | null }
  | { readonly kind: 'list'; readonly items: readonly Value[] }
  | {
      readonly kind: 'fields';
      readonly fields: ReadonlyMap<string, Value>;
      /** Whether something unknown is mixed in. */ readonly isOpen: boolean;
    }
  | Made
  | Closure
  | Chain
  | {
      readonly kind: 'unknown';
      readonly text: string;
      /** It is what a file has that can't be told. */ readonly isFile?: boolean;
    };

/** `new TableIndex({ … })`. */
export interface Made {
  readonly kind: 'made';
  readonly name: string;
  readonly args: readonly Value[];
  readonly line: number;
}

export interface Closure {
  readonly kind: 'closure';
  readonly fact: FunctionFact;
  readonly module: Module;
  readonly scope: Scope;
}

/** Calls on something that is not the migration's own: `knex.schema.alterTable('outbox', …)`. */
export interface Chain {
  readonly kind: 'chain';
  readonly root: string;
  readonly links: readonly Link[];
}

export interface Link {
  readonly name: string;
  /** Null: a property. */
  readonly args: readonly Value[] | null;
  readonly line: number;
  readonly text: string;
}

export interface Scope {
  readonly names: Map<string, Value>;
  readonly parent: Scope | null;
}

export const unknown = (text = ''): Value => ({ kind: 'unknown', text });
export const chainOf = (root: string): Chain => ({ kind: 'chain', root, links: [] });

/** A text, or a refusal: what is computed is not guessed. */
export function toText(value: Value | undefined): string {
  if (value?.kind !== 'text' || value.text.includes('${')) throw new NotRead();
  return value.text;
}

/** One text or a list of them. */
export function toTexts(value: Value | undefined): string[] {
  return value?.kind === 'list' ? value.items.map(toText) : [toText(value)];
}

export function isNothing(value: Value | undefined): boolean {
  return (
    value === undefined ||
    (value.kind === 'plain' && value.value === null) ||
    (value.kind === 'chain' && value.root === 'undefined')
  );
}

/** The field of an object; undefined: it has none. An object that something unknown is mixed into has no field that is known to be missing. */
export function field(value: Value | undefined, ...names: readonly string[]): Value | undefined {
  if (value === undefined || isNothing(value)) return undefined;
  if (value.kind !== 'fields') throw new NotRead();
  const found = names.map((name) => value.fields.get(name)).find((each) => each !== undefined);
  if (found === undefined && value.isOpen) throw new NotRead();
  return isNothing(found) ? undefined : found;
}

export function textField(value: Value | undefined, ...names: readonly string[]): string | undefined {
  const found = field(value, ...names);
  return found === undefined ? undefined : toText(found);
}

/** Whether a field says yes; undefined: nothing is said. */
export function flag(value: Value | undefined, ...names: readonly string[]): boolean | undefined {
  const found = field(value, ...names);
  if (found === undefined) return undefined;
  if (found.kind === 'plain') return found.value !== false && found.value !== 0;
  if (found.kind === 'text' || found.kind === 'fields') return true;
  throw new NotRead();
}

/** Texts that a call is given as they are, in a list, or as the `text` or `sql` of an object. */
export function rawTexts(value: Value): readonly Extract<Value, { readonly kind: 'text' }>[] {
  if (value.kind === 'list') return value.items.flatMap(rawTexts);
  if (value.kind === 'fields')
    return [...value.fields].flatMap(([name, inner]) =>
      /^(?:text|sql|query|statement)$/.test(name) && inner.kind === 'text' ? [inner] : [],
    );
  return value.kind === 'text' ? [value] : [];
}

/** Every text in a value, also those inside of others. */
export function textsIn(value: Value): readonly Extract<Value, { readonly kind: 'text' }>[] {
  switch (value.kind) {
    case 'text':
      return [value];
    case 'list':
      return value.items.flatMap(textsIn);
    case 'fields':
      return [...value.fields.values()].flatMap(textsIn);
    case 'made':
      return value.args.flatMap(textsIn);
    case 'chain':
      return value.links.flatMap(({ args }) => (args ?? []).flatMap(textsIn));
    default:
      return [];
  }
}
