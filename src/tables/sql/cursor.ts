import type { Dialect } from '../../sql/tables.js';
import type { TableName } from '../changes.js';
import type { Token } from './tokens.js';

/** Thrown where a name or a part of a statement is filled in at run time, or is none that is known: nobody can tell what it does. */
export class NotRead extends Error {}

/** Goes over the tokens of a statement, or of a part of one. */
export class Cursor {
  private at = 0;

  constructor(
    private readonly tokens: readonly Token[],
    readonly source: string,
    readonly dialect: Dialect,
  ) {}

  /** Where in the source it begins. */
  get start(): number {
    return this.tokens[0]?.start ?? 0;
  }

  get end(): number {
    return this.tokens.at(-1)?.end ?? 0;
  }

  get isDone(): boolean {
    return this.at >= this.tokens.length;
  }

  peek(ahead = 0): Token | undefined {
    return this.tokens[this.at + ahead];
  }

  /** Whether these words, or signs, come next. */
  is(...words: readonly string[]): boolean {
    return words.every((word, index) => {
      const token = this.peek(index);
      return (token?.kind === 'word' || token?.kind === 'sign') && token.text.toLowerCase() === word;
    });
  }

  /** Passes over these words if they come next. */
  accept(...words: readonly string[]): boolean {
    if (!this.is(...words)) return false;
    this.at += words.length;
    return true;
  }

  /** The next word, which must be one of these; null: it is another. */
  oneOf(...words: readonly string[]): string | null {
    return words.find((word) => this.accept(word)) ?? null;
  }

  skip(): Token | undefined {
    this.at += 1;
    return this.tokens[this.at - 1];
  }

  /** Passes over everything up to one of these words, outside of brackets. */
  skipTo(...words: readonly string[]): void {
    while (!this.isDone && !words.some((word) => this.is(word))) {
      if (this.is('(')) this.group();
      else this.at += 1;
    }
  }

  name(): string {
    const token = this.skip();
    const next = this.peek();
    if (
      token === undefined ||
      token.kind === 'hole' ||
      (token.kind !== 'word' && token.kind !== 'name') ||
      (next?.kind === 'hole' && next.start === token.end)
    )
      throw new NotRead();
    return token.kind === 'word' && this.dialect === 'postgresql' ? token.text.toLowerCase() : token.text;
  }

  /** `schema.table`; a schema that is filled in counts as the usual one. */
  table(): TableName {
    const isFilledIn = this.peek()?.kind === 'hole' && this.peek(1)?.text === '.';
    const first = isFilledIn ? (this.skip(), null) : this.name();
    if (!this.accept('.')) return { schema: null, name: first as string };
    const second = this.name();
    return this.accept('.') ? { schema: second, name: this.name() } : { schema: first, name: second };
  }

  /** What stands in the brackets that come next, a cursor for each part between commas. */
  group(): Cursor[] {
    if (!this.accept('(')) throw new NotRead();
    const parts: Token[][] = [[]];
    for (let depth = 1; !this.isDone;) {
      const token = this.skip() as Token;
      if (token.kind === 'sign' && token.text === '(') depth += 1;
      if (token.kind === 'sign' && token.text === ')' && (depth -= 1) === 0) break;
      if (token.kind === 'sign' && token.text === ',' && depth === 1) parts.push([]);
      else parts.at(-1)?.push(token);
    }
    return parts.filter((part) => part.length > 0).map((part) => new Cursor(part, this.source, this.dialect));
  }

  /** The actions of an ALTER: what stands between commas, to the end. */
  parts(): Cursor[] {
    const parts: Token[][] = [[]];
    for (let depth = 0; !this.isDone;) {
      const token = this.skip() as Token;
      depth += token.kind !== 'sign' ? 0 : token.text === '(' ? 1 : token.text === ')' ? -1 : 0;
      if (token.kind === 'sign' && token.text === ',' && depth === 0) parts.push([]);
      else parts.at(-1)?.push(token);
    }
    return parts.filter((part) => part.length > 0).map((part) => new Cursor(part, this.source, this.dialect));
  }

  get position(): number {
    return this.at;
  }

  /** What was passed over since that position. */
  since(position: number): string {
    const [first, last] = [this.tokens[position], this.tokens[this.at - 1]];
    return first === undefined || last === undefined || this.at <= position
      ? ''
      : this.source.slice(first.start, last.end);
  }

  /** As it is written, from here to the end. */
  text(): string {
    const first = this.peek();
    const last = this.tokens.at(-1);
    return first === undefined || last === undefined ? '' : this.source.slice(first.start, last.end);
  }
}
