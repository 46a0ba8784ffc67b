import type { Fact } from '../../../core/rewrite-record.js';
import type { ts } from '../../../core/typescript.js';
import { cite, describe, type Level } from '../reading/code/steps.js';

/** A tag for a sentence that quotes the nodes in it. The fact has the place of the first. */
export function fact(texts: TemplateStringsArray, ...values: readonly (ts.Node | string)[]): Fact {
  const text = String.raw({ raw: texts }, ...values.map((each) => (typeof each === 'string' ? each : describe(each))));
  const node = values.find((each) => typeof each !== 'string');
  return node === undefined ? { text } : { text, place: cite(node) };
}

/** Returns the fact for a sentence that has no place. */
export function toFact(text: string | null | undefined): Fact | null {
  return text == null ? null : { text };
}

export function toSpotFact({ cause, level }: { readonly cause: string; readonly level: Level }): Fact {
  return { text: cause, place: cite(level.node) };
}
