import type {
  ClassFact,
  DecoratorFact,
  Expression,
  FieldFact,
  FileFacts,
  FunctionFact,
  ParameterFact,
  Step,
} from '../../ir/facts.js';
import { lineAt } from '../script/lines.js';
import { tokensOf, type PhpToken } from './tokens.js';

/** Facts of a PHP file, as far as migrations and entities need them: classes with attributes, methods, calls, arrays and texts. */
export function readPhp(file: string, text: string): FileFacts {
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const parser = new Parser(tokensOf(text), lineStarts);
  parser.readFile();
  return {
    file,
    imports: [],
    exports: [],
    interfaces: [],
    aliases: [],
    enums: [],
    declarations: {},
    top: [],
    functions: parser.functions,
    classes: parser.classes,
    lineStarts,
  };
}

const MODIFIERS = /^(?:public|protected|private|static|final|abstract|readonly|var)$/;
const CLOSING: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}', '#[': ']' };

class Parser {
  readonly functions: FunctionFact[] = [];
  readonly classes: ClassFact[] = [];
  private at = 0;
  private parent: number | null = null;

  constructor(
    private readonly tokens: readonly PhpToken[],
    private readonly lineStarts: readonly number[],
  ) {}

  readFile(): void {
    let decorators: DecoratorFact[] = [];
    while (this.at < this.tokens.length) {
      if (this.is('#[')) decorators = [...decorators, ...this.readAttributes()];
      else if (this.is('class') && this.peek(-1)?.text !== '::') {
        this.readClass(decorators);
        decorators = [];
      } else if (this.is('new') && this.is('class', 1)) this.at += 1;
      else this.at += 1;
    }
  }

  private peek(ahead = 0): PhpToken | undefined {
    return this.tokens[this.at + ahead];
  }

  private is(text: string, ahead = 0): boolean {
    const token = this.peek(ahead);
    return token !== undefined && token.kind !== 'text' && token.text.toLowerCase() === text;
  }

  private accept(text: string): boolean {
    if (!this.is(text)) return false;
    this.at += 1;
    return true;
  }

  private next(): PhpToken {
    this.at += 1;
    return this.tokens[this.at - 1] ?? { kind: 'sign', text: '', start: 0, end: 0, parts: [] };
  }

  private endOf(): number {
    return this.tokens[this.at - 1]?.end ?? 0;
  }

  private lineOf(offset: number): number {
    return lineAt(this.lineStarts, offset);
  }

  /** Passes over brackets with all that is in them. */
  private skipGroup(): void {
    const close = CLOSING[this.next().text];
    while (this.at < this.tokens.length && !this.is(close ?? '')) {
      if (this.peek()?.kind === 'sign' && (this.peek()?.text ?? '') in CLOSING) this.skipGroup();
      else this.at += 1;
    }
    this.at += 1;
  }

  /** `#[ORM\Index(name: 'relay', columns: ['status'])]`: named arguments are one object. */
  private readAttributes(): DecoratorFact[] {
    const found: DecoratorFact[] = [];
    this.at += 1;
    while (this.at < this.tokens.length && !this.accept(']')) {
      const name = this.next();
      const args = this.is('(') ? this.readArguments() : [];
      found.push({
        name: name.text.split('\\').at(-1) ?? '',
        isCalled: true,
        args,
        start: name.start,
        end: this.endOf(),
        line: this.lineOf(name.start),
      });
      this.accept(',');
    }
    return found;
  }

  private readClass(decorators: readonly DecoratorFact[]): void {
    const { start } = this.next();
    const name = this.is('{') || this.is('(') ? null : this.next();
    if (this.is('(')) this.skipGroup();
    while (this.at < this.tokens.length && !this.is('{')) this.at += 1;
    this.at += 1;
    const id = this.classes.length;
    const fields: FieldFact[] = [];
    const methods: { name: string; id: number }[] = [];
    this.classes.push(null as unknown as ClassFact);
    for (let own: DecoratorFact[] = []; this.at < this.tokens.length && !this.accept('}');) {
      if (this.is('#[')) own = [...own, ...this.readAttributes()];
      else {
        this.readMember(own, fields, methods);
        own = [];
      }
    }
    this.classes[id] = {
      id,
      name: name?.text ?? null,
      line: this.lineOf(name?.start ?? start),
      start,
      end: this.endOf(),
      isAbstract: false,
      typeParameters: [],
      base: null,
      baseArgs: [],
      interfaces: [],
      decorators,
      fields,
      methods,
      constructorId: null,
    };
  }

  private readMember(
    decorators: readonly DecoratorFact[],
    fields: FieldFact[],
    methods: { name: string; id: number }[],
  ): void {
    while (MODIFIERS.test(this.peek()?.text ?? '')) this.at += 1;
    if (this.accept('function')) {
      this.accept('&');
      const name = this.next().text;
      const promoted = this.is('(') ? this.promotedFields() : [];
      fields.push(...promoted);
      methods.push({ name, id: this.readFunction(name, 0) });
      return;
    }
    const isConstant = this.accept('const');
    while (
      this.at < this.tokens.length &&
      !this.is(';') &&
      !this.is('=') &&
      !this.is('}') &&
      this.peek()?.kind !== 'variable' &&
      !(isConstant && this.is('=', 1))
    )
      this.at += 1;
    if (this.is('}')) return;
    const name = this.next();
    const value = this.accept('=') ? this.readExpression() : null;
    if (name.kind === 'variable' || isConstant)
      fields.push({ name: name.text, type: null, value, decorators, isStatic: isConstant });
    while (this.at < this.tokens.length && !this.accept(';') && !this.is('}')) {
      if (this.is('{')) {
        this.skipGroup();
        return;
      }
      this.at += 1;
    }
  }

  /** Parameters of a constructor may be mapped columns. */
  private promotedFields(): FieldFact[] {
    const start = this.at;
    const found: FieldFact[] = [];
    let decorators: DecoratorFact[] = [];
    for (this.at += 1; this.at < this.tokens.length && !this.is(')');) {
      if (this.is('#[')) decorators = this.readAttributes();
      else if (this.peek()?.kind === 'variable') {
        if (decorators.length > 0)
          found.push({ name: this.next().text, type: null, value: null, decorators, isStatic: false });
        else this.at += 1;
        decorators = [];
      } else if ((this.peek()?.text ?? '') in CLOSING) this.skipGroup();
      else this.at += 1;
    }
    this.at = start;
    return found;
  }

  /** A function, from its parameters on. */
  private readFunction(name: string | null, from: number): number {
    const id = this.functions.length;
    const { parent } = this;
    const start = from === 0 ? (this.peek()?.start ?? 0) : from;
    this.functions.push(null as unknown as FunctionFact);
    this.parent = id;
    const parameters = this.readParameters();
    if (this.accept('use') && this.is('(')) this.skipGroup();
    while (this.at < this.tokens.length && !this.is('{') && !this.is('=>') && !this.is(';')) this.at += 1;
    const hasBody = !this.accept(';');
    const body = !hasBody
      ? []
      : this.accept('=>')
        ? [{ kind: 'return', value: this.readExpression() } as const]
        : this.readBlock();
    this.parent = parent;
    this.functions[id] = {
      id,
      name,
      parent,
      parameters,
      body,
      start,
      end: this.endOf(),
      nameEnd: this.endOf(),
      line: this.lineOf(start),
      classId: null,
      isAsync: false,
      isStatic: false,
      isAccessor: false,
      isOfObject: false,
      isArrow: true,
      hasBody,
      returns: null,
      decorators: [],
    };
    return id;
  }

  private readParameters(): ParameterFact[] {
    const found: ParameterFact[] = [];
    for (this.at += 1; this.at < this.tokens.length && !this.accept(')');) {
      const token = this.peek();
      if (token?.kind === 'variable')
        found.push({
          binding: { kind: 'name', name: token.text },
          type: null,
          defaultValue: null,
          rest: false,
          decorators: [],
          isField: false,
        });
      if (token?.kind === 'sign' && token.text in CLOSING) this.skipGroup();
      else this.at += 1;
    }
    return found;
  }

  private readBlock(): Step[] {
    if (!this.accept('{')) return this.readStep();
    const steps: Step[] = [];
    while (this.at < this.tokens.length && !this.accept('}')) steps.push(...this.readStep());
    return steps;
  }

  private readStep(): Step[] {
    if (this.accept(';')) return [];
    if (this.is('{')) return [{ kind: 'block', body: this.readBlock() }];
    if (this.accept('return')) return [{ kind: 'return', value: this.is(';') ? null : this.readExpression() }];
    if (this.accept('if') || this.accept('elseif')) {
      this.at += 1;
      const test = this.readExpression();
      this.accept(')');
      const then = this.readBlock();
      const otherwise = this.is('elseif') ? this.readStep() : this.accept('else') ? this.readBlock() : [];
      return [{ kind: 'if', test, then, otherwise }];
    }
    if (this.accept('foreach')) return [this.readLoop()];
    if (this.accept('try')) {
      const block = this.readBlock();
      while (this.accept('catch')) {
        this.skipGroup();
        this.readBlock();
      }
      return [{ kind: 'try', block, handler: null, finalizer: this.accept('finally') ? this.readBlock() : null }];
    }
    const before = this.at;
    const expression = this.readExpression();
    // What is not understood is passed over, up to the end of the statement.
    while (this.at < this.tokens.length && !this.is(';') && !this.is('}') && !this.is('{')) this.at += 1;
    if (this.at === before) this.at += 1;
    this.accept(';');
    return [{ kind: 'expression', expression }];
  }

  private readLoop(): Step {
    this.at += 1;
    const over = this.readExpression();
    this.accept('as');
    const first = this.next();
    const item = this.accept('=>') ? this.next() : first;
    this.accept(')');
    return { kind: 'loop', binding: { kind: 'name', name: item.text }, over, head: [], body: this.readBlock() };
  }

  private readExpression(): Expression {
    const start = this.peek()?.start ?? 0;
    const first = this.readOperand();
    const parts = [first];
    while (this.accept('.')) parts.push(this.readOperand());
    const left: Expression =
      parts.length === 1 ? first : { kind: 'template', text: '', parts, start, end: this.endOf() };
    if (this.accept('='))
      return { kind: 'assign', target: left, value: this.readExpression(), start, end: this.endOf() };
    const operator = [
      '===',
      '!==',
      '==',
      '!=',
      '&&',
      '||',
      '??',
      '+',
      '-',
      '*',
      '<',
      '>',
      'and',
      'or',
      'instanceof',
    ].find((sign) => this.accept(sign));
    if (operator === undefined) return left;
    const right = this.readExpression();
    return { kind: 'other', operator, parts: [left, right], start, end: this.endOf() };
  }

  /** A value with the calls and members behind it. */
  private readOperand(): Expression {
    const start = this.peek()?.start ?? 0;
    let value = this.readPrimary();
    for (;;) {
      if (this.accept('->') || this.accept('?->') || this.accept('::'))
        value = {
          kind: 'member',
          object: value,
          name: this.is('{') ? (this.skipGroup(), '') : this.next().text,
          start,
          end: this.endOf(),
        };
      else if (this.is('(')) {
        const line = this.lineOf(value.kind === 'member' ? value.end - value.name.length : start);
        value = {
          kind: 'call',
          callee: value,
          args: this.readArguments(),
          typeArgs: [],
          line,
          awaited: false,
          waited: false,
          discarded: true,
          kept: null,
          tagged: false,
          start,
          end: this.endOf(),
        };
      } else if (this.is('[')) {
        this.skipGroup();
        value = { kind: 'other', parts: [value], start, end: this.endOf() };
      } else return value;
    }
  }

  private readPrimary(): Expression {
    const token = this.next();
    const range = { start: token.start, end: token.end };
    if (token.kind === 'variable')
      return token.text === 'this' ? { ...range, kind: 'this' } : { ...range, kind: 'name', name: token.text };
    if (token.kind === 'number') return { ...range, kind: 'number', value: Number(token.text) };
    if (token.kind === 'text')
      return token.parts.every(({ isName }) => !isName)
        ? { ...range, kind: 'string', value: token.text }
        : {
            ...range,
            kind: 'template',
            text: '',
            parts: token.parts.map(({ isName, text }) =>
              isName ? { ...range, kind: 'name', name: text } : { ...range, kind: 'string', value: text },
            ),
          };
    if (token.text === '[') return this.readArray(range.start, ']');
    const word = token.text.toLowerCase();
    if (word === 'array' && this.accept('(')) return this.readArray(range.start, ')');
    if (word === 'function' || word === 'fn' || (word === 'static' && (this.accept('function') || this.accept('fn'))))
      return { kind: 'function', id: this.readFunction(null, token.start), start: token.start, end: this.endOf() };
    if (word === 'new') {
      const name = this.next();
      return {
        kind: 'new',
        callee: { kind: 'name', name: name.text, start: name.start, end: name.end },
        args: this.is('(') ? this.readArguments() : [],
        typeArgs: [],
        line: this.lineOf(token.start),
        start: token.start,
        end: this.endOf(),
      };
    }
    if (token.text === '(') {
      const inner = this.readExpression();
      this.accept(')');
      return inner;
    }
    if (token.text === '!' || token.text === '-' || token.text === '&')
      return {
        kind: 'other',
        operator: token.text,
        parts: [this.readOperand()],
        start: token.start,
        end: this.endOf(),
      };
    return {
      ...range,
      kind: 'name',
      name: /^(?:true|false|null)$/.test(word) ? word : (token.text.split('\\').at(-1) ?? ''),
    };
  }

  private readArguments(): Expression[] {
    const start = this.next().start;
    const named: { name: string; value: Expression }[] = [];
    const args: Expression[] = [];
    while (this.at < this.tokens.length && !this.accept(')')) {
      if (this.peek()?.kind === 'word' && this.is(':', 1)) {
        const name = this.next().text;
        this.at += 1;
        named.push({ name, value: this.readExpression() });
      } else args.push(this.readExpression());
      if (!this.accept(',') && !this.is(')')) this.at += 1;
    }
    return named.length === 0 ? args : [...args, { kind: 'object', properties: named, start, end: this.endOf() }];
  }

  private readArray(start: number, close: string): Expression {
    const items: Expression[] = [];
    const properties: { name: string; value: Expression }[] = [];
    while (this.at < this.tokens.length && !this.accept(close)) {
      const item = this.readExpression();
      if (this.accept('=>'))
        properties.push({ name: item.kind === 'string' ? item.value : '[]', value: this.readExpression() });
      else items.push(item);
      if (!this.accept(',') && !this.is(close)) this.at += 1;
    }
    return properties.length > 0
      ? { kind: 'object', properties, start, end: this.endOf() }
      : { kind: 'array', items, start, end: this.endOf() };
  }
}
