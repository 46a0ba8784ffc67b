/**
 * Facts: what one file says, without looking at any other. What JSON can hold, so that they can be cached by content and made by any
 * front end (TypeScript, PHP). Offsets are UTF-16 code units.
 */

/** A declared type, as written. `name` is dotted (`amqp.Channel`); arguments are kept, everything else is flattened. `function`: the first argument is what it gives, the others are its parameters. `member`: that of the one argument, `Services['db']`; `other`: a text is named by itself; `parameter`: of that function, by its place. */
export interface TypeFact {
  /** `keyed`: one of the members of a type, by the name that a type parameter stands for, `Parts[K]`. */
  readonly kind:
    'reference' | 'union' | 'array' | 'object' | 'typeof' | 'member' | 'keyed' | 'function' | 'parameter' | 'other';
  readonly name: string;
  readonly args: readonly TypeFact[];
  /** Of a reference: where it says itself what it is imported from, `import('./bus').Bus`. */
  readonly module?: string;
  /** In PHP: null or another scalar is allowed as well. */
  readonly isNullable?: boolean;
  /** PHP's `static`: the class that the method is called on. */
  readonly isLate?: true;
  /** Members of an object type literal. */
  readonly members?: readonly MemberFact[];
}

export interface Range {
  readonly start: number;
  readonly end: number;
}

export type Expression =
  | (Range & { readonly kind: 'name'; readonly name: string })
  | (Range & { readonly kind: 'this' | 'super' })
  | (Range & {
      readonly kind: 'member';
      readonly object: Expression;
      readonly name: string;
      /** PHP's `static::NAME`: a subclass of `object` may override it. */
      readonly isLate?: true;
    })
  | (Range & { readonly kind: 'index'; readonly object: Expression; readonly index: Expression })
  | CallFact
  | (Range & {
      readonly kind: 'new';
      /** PHP's `new static`. */
      readonly isLate?: true;
      readonly callee: Expression;
      readonly args: readonly Expression[];
      readonly typeArgs: readonly TypeFact[];
      readonly line: number;
    })
  | (Range & {
      readonly kind: 'string';
      readonly value: string;
      /** PHP's `static::class`. `value` is the class in which it is written. */
      readonly isLate?: true;
    })
  /** A template or a concatenation: literal pieces and holes in order; in the text a hole is `${}`. */
  | (Range & { readonly kind: 'template'; readonly text: string; readonly parts: readonly Expression[] })
  | (Range & { readonly kind: 'object'; readonly properties: readonly PropertyFact[] })
  | (Range & { readonly kind: 'array'; readonly items: readonly Expression[] })
  | (Range & { readonly kind: 'function'; readonly id: number })
  | (Range & { readonly kind: 'class'; readonly id: number })
  /** `gives`: it is a statement of a generator, whose caller gets it as an item (`yield`), or gets its items (`yield*`). */
  | (Range & { readonly kind: 'await' | 'spread'; readonly of: Expression; readonly gives?: 'item' | 'items' })
  /** `a ? b : c`, `a && b`, `a || b`, `a ?? b`: `first` always runs, then at most one arm. */
  | (Range & {
      readonly kind: 'choice';
      readonly first: Expression;
      readonly arms: readonly Expression[];
      readonly yieldsFirst: boolean;
    })
  /** `isFallback`: only where there is nothing yet, `this.events ??= []`, `if (!this.events) this.events = []`. */
  | (Range & {
      readonly kind: 'assign';
      readonly target: Expression;
      readonly value: Expression;
      readonly isFallback?: boolean;
    })
  | (Range & { readonly kind: 'cast'; readonly of: Expression; readonly type: TypeFact })
  /** Anything else: its parts run in order. `operator` is that of a unary or binary expression; `absent` and `present` ask whether the one part is null or undefined. */
  | (Range & { readonly kind: 'other'; readonly parts: readonly Expression[]; readonly operator?: string })
  | (Range & { readonly kind: 'number'; readonly value: number })
  | (Range & { readonly kind: 'boolean'; readonly value: boolean });

export interface CallFact extends Range {
  readonly kind: 'call';
  readonly callee: Expression;
  readonly args: readonly Expression[];
  readonly typeArgs: readonly TypeFact[];
  readonly line: number;
  /** The caller waits for it: await, return, a chained `.then`, an awaited `Promise.all`, a promise kept in a variable. */
  readonly awaited: boolean;
  /** It stands under an `await` or a `return`, so it is a promise most likely. */
  readonly waited: boolean;
  /** Nobody looks at the result. */
  readonly discarded: boolean;
  /** Its result is that of the method or function it stands in. */
  readonly returned?: boolean;
  /** Something is done with the result before it is dropped or returned: `ask().subscribe()`, `lastValueFrom(ask())`. */
  readonly taken?: boolean;
  /** What a variable is declared as that keeps the promise and is waited for later on: `const saving = …;`, `await saving;`. */
  readonly kept: Range | null;
  /** A tagged template: `args` are its template and holes. */
  readonly tagged: boolean;
  /** The parameter that each argument names, or null for a positional one. Absent if all are positional. */
  readonly argumentNames?: readonly (string | null)[];
}

export interface PropertyFact {
  /** Null for a spread. */
  readonly name: string | null;
  readonly value: Expression;
  /** What gives the name, where that is computed: `{ [Kind.Placed]: place }`. */
  readonly key?: Expression;
}

/** Name of the field of an object that holds what sets this one. */
export function setterKey(name: string): string {
  return `set ${name}`;
}

/** Field of an object for what was put into it under a name that the code doesn't tell: `models[file] = …`. */
export const ANY_FIELD = '[]';

/** What a declaration binds: a name, or a pattern; in a pattern, perhaps with what it is where nothing is given. */
export type BindingFact = { readonly defaultValue?: Expression; readonly isRest?: boolean } & (
  | { readonly kind: 'name'; readonly name: string }
  | {
      readonly kind: 'object';
      readonly properties: readonly { readonly key: string | null; readonly binding: BindingFact }[];
    }
  | { readonly kind: 'array'; readonly items: readonly (BindingFact | null)[] }
);

export type Step =
  | { readonly kind: 'expression'; readonly expression: Expression }
  /** `isHoisted`: a function, which is there before the steps around it run. */
  | {
      readonly kind: 'declare';
      readonly binding: BindingFact;
      readonly type: TypeFact | null;
      readonly value: Expression | null;
      readonly isHoisted?: boolean;
    }
  | {
      readonly kind: 'if';
      readonly test: Expression;
      readonly then: readonly Step[];
      readonly otherwise: readonly Step[];
    }
  /** `labels`: one for each case; null: the default. */
  | {
      readonly kind: 'switch';
      readonly subject: Expression;
      readonly labels: readonly (Expression | null)[];
      readonly cases: readonly (readonly Step[])[];
      readonly hasDefault: boolean;
    }
  | {
      readonly kind: 'loop';
      readonly binding: BindingFact | null;
      readonly over: Expression | null;
      readonly head: readonly Expression[];
      readonly body: readonly Step[];
      readonly label?: string;
    }
  | {
      readonly kind: 'try';
      readonly block: readonly Step[];
      readonly handler: readonly Step[] | null;
      readonly finalizer: readonly Step[] | null;
    }
  | { readonly kind: 'return'; readonly value: Expression | null }
  | { readonly kind: 'throw'; readonly value: Expression | null }
  | { readonly kind: 'jump'; readonly by: 'break' | 'continue'; readonly label?: string }
  | { readonly kind: 'block'; readonly body: readonly Step[]; readonly label?: string };

export interface DecoratorFact {
  /** Dotted name as written. */
  readonly name: string;
  /** `@Timed('ms')`: what the call gives is the decorator. */
  readonly isCalled: boolean;
  readonly args: readonly Expression[];
  readonly start: number;
  readonly end: number;
  readonly line: number;
}

export interface ParameterFact {
  readonly binding: BindingFact;
  readonly type: TypeFact | null;
  readonly defaultValue: Expression | null;
  readonly rest: boolean;
  readonly decorators: readonly DecoratorFact[];
  /** `private readonly x: X` in a constructor: also a field. */
  readonly isField: boolean;
}

export interface FunctionFact extends Range {
  readonly id: number;
  /** Own name; null for an anonymous one. */
  readonly name: string | null;
  /** Where the name ends that is written there: of an anonymous one, where it ends itself. */
  readonly nameEnd: number;
  /** Index of its class in the file, for methods. */
  readonly classId: number | null;
  /** Id of the function that encloses it; null at the top of the module. */
  readonly parent: number | null;
  readonly line: number;
  readonly parameters: readonly ParameterFact[];
  readonly body: readonly Step[];
  readonly isAsync: boolean;
  readonly isStatic: boolean;
  readonly isAccessor: boolean;
  /** In PHP: private or protected. */
  readonly isHidden?: boolean;
  /** An arrow function keeps the `this` of where it stands. */
  readonly isArrow: boolean;
  /** It is a method of an object literal within its class: named and run with the methods of that, but `this` is whatever it is called on. */
  readonly isOfObject: boolean;
  /** The name by which a function expression can call itself. */
  readonly selfName?: string;
  readonly hasBody: boolean;
  readonly returns: TypeFact | null;
  readonly decorators: readonly DecoratorFact[];
}

export interface FieldFact {
  readonly name: string;
  readonly type: TypeFact | null;
  /** The documented type of the items of a list that the code fills. It stands in where those are not known. */
  readonly itemType?: TypeFact;
  readonly value: Expression | null;
  readonly decorators: readonly DecoratorFact[];
  readonly isStatic: boolean;
}

export interface ClassFact extends Range {
  readonly id: number;
  readonly name: string | null;
  /** With its namespace, in a language that has them. */
  readonly qualifiedName?: string;
  readonly line: number;
  readonly isAbstract: boolean;
  readonly typeParameters: readonly string[];
  readonly base: Expression | null;
  readonly baseArgs: readonly TypeFact[];
  /** Classes whose members it has before those of its base. */
  readonly traits?: readonly Expression[];
  readonly interfaces: readonly TypeFact[];
  readonly decorators: readonly DecoratorFact[];
  readonly fields: readonly FieldFact[];
  readonly constructorId: number | null;
  readonly methods: readonly { readonly name: string; readonly id: number }[];
}

export interface MemberFact {
  readonly name: string;
  /** Type of the property, or what the method returns. */
  readonly type: TypeFact | null;
  readonly isMethod: boolean;
  /** Types of what a method is given. */
  readonly parameters?: readonly (TypeFact | null)[];
}

export interface InterfaceFact {
  readonly name: string;
  readonly line: number;
  readonly bases: readonly TypeFact[];
  readonly members: readonly MemberFact[];
  readonly constants?: readonly FieldFact[];
  readonly decorators?: readonly DecoratorFact[];
}

export interface ImportFact {
  readonly local: string;
  readonly module: string;
  /** Exported name; `default`; `*` for the namespace. */
  readonly name: string;
}

export interface ExportFact {
  /** Exported name; `*` for `export * from`. */
  readonly name: string;
  /** Local name, or name in `module`. */
  readonly local: string;
  readonly module: string | null;
  /** Only on some condition. */
  readonly isPerhaps?: boolean;
}

export interface FileFacts {
  /** Only of PHP without syntax errors. */
  readonly tree?: PackedTree;
  readonly file: string;
  readonly imports: readonly ImportFact[];
  readonly exports: readonly ExportFact[];
  readonly functions: readonly FunctionFact[];
  readonly classes: readonly ClassFact[];
  readonly interfaces: readonly InterfaceFact[];
  /** `parameters`: the names of its type parameters. */
  readonly aliases: readonly {
    readonly name: string;
    readonly type: TypeFact;
    readonly parameters?: readonly string[];
  }[];
  readonly enums: readonly {
    readonly name: string;
    readonly members: readonly { readonly name: string; readonly value: string | null }[];
  }[];
  /** Named functions and classes by their local name. */
  readonly declarations: Readonly<Record<string, { readonly kind: 'function' | 'class'; readonly id: number }>>;
  /** Statements at the top of the module. */
  readonly top: readonly Step[];
  /** Offset of the start of each line. */
  readonly lineStarts: readonly number[];
}

/** Local name of what a module exports as a whole and gives no name: `export default new Bus()`. */
export const EXPORTED = 'exports';

/** A syntax tree in a compact form that only its front end reads. */
export interface PackedTree {
  /** Of the text that was parsed. */
  readonly digest: string;
  /** The types and fields of its nodes, one on each line. */
  readonly names: string;
  readonly numbers: string;
}
