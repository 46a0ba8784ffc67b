import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import {
  EXPORTED,
  type ClassFact,
  type Expression,
  type FileFacts,
  type FunctionFact,
  type InterfaceFact,
  type TypeFact,
} from '../../ir/facts.js';
import { commonFolders, isPath, isUnread, packageName, unreadModule, type ModuleResolver } from '../../ir/modules.js';
import { dotted } from '../../ir/visit.js';
import { isDeclaration } from '../../workspace/paths.js';
import { assignersOf, exportsByName } from './assignments.js';
import { autoImports } from './auto-imports.js';
import { declarationOf, specifiersOf } from './declarations.js';
import { variableKey } from './keys.js';

/** What a name stands for, across files. */
export type Symbol =
  | { readonly kind: 'class' | 'function'; readonly file: string; readonly id: number }
  | { readonly kind: 'interface' | 'alias' | 'enum' | 'variable'; readonly file: string; readonly name: string }
  | { readonly kind: 'namespace'; readonly file: string }
  /** `name` is `*` for the namespace of the package; dotted for a member of it. */
  | { readonly kind: 'external'; readonly module: string; readonly name: string };

export interface ClassRef {
  readonly file: string;
  readonly id: number;
  /** Of an object: where it is made, if it is given functions there. Another one of its class may be given others. */
  readonly madeAt?: string;
}

/** All facts of a project, linked: names, imports, heritage. */
export class Program {
  private readonly exported = new Map<string, Map<string, Symbol | null>>();
  private readonly locals = new Map<string, Map<string, Symbol | null>>();
  private readonly subclassesOf = new Map<string, ClassRef[]>();
  private readonly classesByName = new Map<string, ClassRef[]>();
  private readonly declaredByName = new Map<string, readonly Symbol[]>();
  /** Functions of a file, by where they begin. */
  private readonly places = new Map<string, ReadonlyMap<number, readonly FunctionFact[]>>();
  private modules: ReadonlySet<string> | null = null;
  private readonly unnamed: ReturnType<typeof autoImports>;

  constructor(
    readonly files: ReadonlyMap<string, FileFacts>,
    private readonly resolveModule: ModuleResolver,
    private readonly generated: ReadonlyMap<string, string> = new Map(),
    private readonly paths: ReadonlyMap<string, string> = new Map(),
    private readonly declared: readonly FileFacts[] = [],
    private readonly isGeneratedClient: (file: string) => boolean = () => false,
  ) {
    this.unnamed = autoImports(files);
    for (const facts of files.values()) for (const cls of facts.classes) this.recordHeritage(facts.file, cls);
  }

  facts(file: string): FileFacts {
    const facts = this.files.get(file);
    if (facts === undefined) throw new Error(`no facts of ${file}`);
    return facts;
  }

  classFact(ref: ClassRef): ClassFact {
    return this.facts(ref.file).classes[ref.id] as ClassFact;
  }

  functionFact(file: string, id: number): FunctionFact {
    return this.facts(file).functions[id] as FunctionFact;
  }

  /** The function that stands at a place; undefined for the top of a module. */
  functionAt({ file, start, end }: Span): FunctionFact | undefined {
    let places = this.places.get(file);
    if (places === undefined)
      this.places.set(file, (places = Map.groupBy(this.facts(file).functions, (fact) => fact.start)));
    return places.get(start)?.findLast((fact) => fact.end === end);
  }

  /** The files that a file imports, as far as they were read. */
  importsOf(file: string): readonly string[] {
    return specifiersOf(this.facts(file))
      .flatMap((module) => this.resolveModule(module, file) ?? [])
      .filter((target) => this.files.has(target));
  }

  /** The modules that some file imports, as it writes them. */
  importedModules(): ReadonlySet<string> {
    return (this.modules ??= new Set(
      [...this.files.values()].flatMap(({ imports }) => imports.map(({ module }) => module)),
    ));
  }

  /** Every class of a name. */
  classesNamed(name: string): readonly ClassRef[] {
    return this.classesByName.get(name) ?? [];
  }

  interfaceFact(file: string, name: string): InterfaceFact | undefined {
    return groupInterfaces(this.facts(file)).get(name)?.[0];
  }

  /** What a dotted name means at the top level of a file; null for a global or an unknown name. */
  lookup(file: string, dotted: string): Symbol | null {
    if (!dotted.includes('.')) return this.local(file, dotted);
    const [head, ...rest] = dotted.split('.') as [string, ...string[]];
    let symbol = this.local(file, head);
    for (const part of rest) symbol = symbol === null ? null : this.member(symbol, part);
    return symbol;
  }

  /** A type that is declared for every file of a package: of several packages, by the one that is nearest. */
  declaredType(file: string, name: string): Symbol | null {
    const all = this.declaredByName.getOrInsertComputed(name, () =>
      this.declared.flatMap(({ file: at, interfaces, aliases }): Symbol[] => {
        if (interfaces.some((fact) => fact.name === name)) return [{ kind: 'interface', file: at, name }];
        return aliases.some((fact) => fact.name === name) ? [{ kind: 'alias', file: at, name }] : [];
      }),
    );
    const shared = (symbol: Symbol): number => ('file' in symbol ? commonFolders(symbol.file, file) : 0);
    return all.toSorted((a, b) => shared(b) - shared(a))[0] ?? null;
  }

  /** A member of a namespace or of an external module; null when it is not one. */
  member(symbol: Symbol, name: string): Symbol | null {
    if (symbol.kind === 'namespace') return this.exportOf(symbol.file, name);
    if (symbol.kind !== 'external') return null;
    const isModule = symbol.name === '*' || symbol.name === 'default';
    return { kind: 'external', module: symbol.module, name: isModule ? name : `${symbol.name}.${name}` };
  }

  private local(file: string, name: string): Symbol | null {
    let names = this.locals.get(file);
    if (names === undefined) this.locals.set(file, (names = new Map()));
    let symbol = names.get(name);
    if (symbol === undefined) names.set(name, (symbol = this.findLocal(file, name)));
    return symbol;
  }

  private findLocal(file: string, name: string): Symbol | null {
    const facts = this.files.get(file);
    if (facts === undefined) return null;
    const declared = facts.declarations[name];
    if (declared !== undefined) return { kind: declared.kind, file, id: declared.id };
    const imported = facts.imports.find((candidate) => candidate.local === name);
    if (imported !== undefined)
      return (
        this.imported(file, imported.module, imported.name) ?? this.exportOfModule(file, imported.module, imported.name)
      );
    if (facts.interfaces.some((candidate) => candidate.name === name)) return { kind: 'interface', file, name };
    if (facts.aliases.some((candidate) => candidate.name === name)) return { kind: 'alias', file, name };
    if (facts.enums.some((candidate) => candidate.name === name)) return { kind: 'enum', file, name };
    const declaration = declarationOf(facts, name);
    if (declaration === null) return this.autoImported(file, name);
    const { value } = declaration;
    // `let send = () => {}` may only stand in for what start-up puts there.
    return (value?.kind === 'class' || value?.kind === 'function') && assignersOf(facts, name).length === 0
      ? { kind: value.kind, file, id: value.id }
      : { kind: 'variable', file, name };
  }

  /** What a framework imports for the file. */
  private autoImported(file: string, name: string): Symbol | null {
    const found = this.unnamed(file, name);
    return found === null ? null : this.exportOf(found.file, found.name);
  }

  private imported(from: string, specifier: string, name: string): Symbol | null {
    const file = this.resolveModule(specifier, from);
    if (file === null) {
      const whole = name === '*' || name === 'default' ? this.paths.get(specifier) : undefined;
      if (whole !== undefined) return externalSymbol(whole);
      const module = this.generated.get(name) ?? (isPath(specifier) ? unreadModule(specifier) : packageName(specifier));
      return module === null ? null : { kind: 'external', module, name };
    }
    const client = this.generatedExport(file, name);
    if (client !== null) return client;
    if (!this.files.has(file)) {
      const module = unreadModule(specifier);
      return module === null ? null : { kind: 'external', module, name };
    }
    if (name === '*') return this.exportOf(file, '*default') ?? { kind: 'namespace', file };
    return this.exportOf(file, name) ?? this.ofWhole(file, name);
  }

  /** A client that has been generated, such as Prisma's, is the same client as before it was. */
  private generatedExport(file: string, name: string): Symbol | null {
    const module = this.generated.get(name);
    if (module === undefined) return null;
    return isDeclaration(file) || this.isGeneratedClient(file) ? { kind: 'external', module, name } : null;
  }

  /** A member of what a module exports as a whole, `module.exports = models`; that itself, or all that it exports, `module.exports = { connect }`, where the default is asked for. */
  private ofWhole(file: string, name: string): Symbol | null {
    const whole = this.exportOf(file, '*default');
    if (name === 'default' && whole === null)
      return this.facts(file).exports.length > 0 ? { kind: 'namespace', file } : null;
    if (name === 'default' || whole === null) return whole;
    return whole.kind === 'variable' ? { ...whole, name: `${whole.name}.${name}` } : null;
  }

  /** What a file exports under a name, through re-exports. */
  exportOf(file: string, name: string): Symbol | null {
    let names = this.exported.get(file);
    if (names === undefined) this.exported.set(file, (names = new Map()));
    const known = names.get(name);
    if (known !== undefined) return known;
    names.set(name, null); // a cycle of re-exports ends here
    const found = this.generatedExport(file, name) ?? this.findExport(file, name);
    names.set(name, found);
    return found;
  }

  private findExport(file: string, name: string): Symbol | null {
    const facts = this.files.get(file);
    if (facts === undefined) return null;
    // `module.exports = stub; if (isLive) { module.exports = { … }; }`
    if (name !== '*' && facts.exports.length > 1 && facts.exports.some(({ isPerhaps }) => isPerhaps === true))
      return {
        kind: 'variable',
        file,
        name: name === 'default' || name === '*default' ? EXPORTED : `${EXPORTED}.${name}`,
      };
    for (const entry of facts.exports) {
      if (entry.name !== name || entry.name === '*') continue;
      const found =
        entry.module === null ? this.local(file, entry.local) : this.imported(file, entry.module, entry.local);
      if (found !== null) return found;
    }
    const spread = name === 'default' || name === '*default' ? [] : facts.exports.filter((entry) => entry.name === '*');
    let outside: Symbol | null = null;
    for (const { module, local } of spread) {
      const found =
        module === null ? this.ofNamespace(this.local(file, local), name) : this.imported(file, module, name);
      // `export * from 'typeorm'` passes on whatever is asked for: what the project has itself is meant before that.
      if (found !== null && found.kind !== 'external') return found;
      outside ??= found;
    }
    if (outside !== null) return outside;
    // What else is spread into the exports, or put there under a name made at run time, has to be evaluated.
    if (name === 'default' || name === '*default') return null;
    return spread.some(({ module }) => module === null) || exportsByName(facts)
      ? { kind: 'variable', file, name: `${EXPORTED}.${name}` }
      : this.ofSoleDefault(facts, name);
  }

  /** Babel gives a module that has nothing but a default export as that: `const { tell } = require('./notices')` of `export default { tell }`. */
  private ofSoleDefault({ file, exports: [sole, ...others] }: FileFacts, name: string): Symbol | null {
    return sole?.name === 'default' &&
      sole.module === null &&
      others.length === 0 &&
      this.local(file, sole.local)?.kind === 'variable'
      ? { kind: 'variable', file, name: `${sole.local}.${name}` }
      : null;
  }

  private ofNamespace(symbol: Symbol | null, name: string): Symbol | null {
    return symbol?.kind === 'namespace' ? this.exportOf(symbol.file, name) : null;
  }

  /** Project class or interface a heritage clause names. */
  heritage(file: string, type: TypeFact): Symbol | null {
    return type.kind === 'reference' ? this.lookup(file, type.name) : null;
  }

  /** Symbol of the base class of a class; null when there is none or it can't be told. */
  baseOf(ref: ClassRef): Symbol | null {
    const { base } = this.classFact(ref);
    return base === null ? null : this.classBehind(ref.file, base);
  }

  /** What a heritage clause names: a class, or what a function of the project returns as one, `extends Crud(Order)`. */
  classBehind(file: string, base: Expression): Symbol | null {
    if (base.kind === 'class') return { kind: 'class', file, id: base.id };
    const name = dotted(base.kind === 'call' ? base.callee : base);
    const symbol = name === null ? null : this.lookup(file, name);
    if (base.kind !== 'call') return symbol;
    if (symbol?.kind !== 'function') return null;
    const result = this.functionFact(symbol.file, symbol.id).body.find((step) => step.kind === 'return')?.value;
    if (result?.kind === 'class') return { kind: 'class', file: symbol.file, id: result.id };
    return result?.kind === 'name' ? this.lookup(symbol.file, result.name) : null;
  }

  /** The class that a mixin is given where its own extends that: `Model` of `extends Dated(Model)`. */
  givenToMixin(file: string, base: Expression): Expression | null {
    const name = base.kind === 'call' ? dotted(base.callee) : null;
    const symbol = name === null ? null : this.lookup(file, name);
    const made = symbol?.kind === 'function' ? this.classBehind(file, base) : null;
    if (base.kind !== 'call' || symbol?.kind !== 'function' || made?.kind !== 'class') return null;
    const above = this.classFact(made).base;
    const index = this.functionFact(symbol.file, symbol.id).parameters.findIndex(
      ({ binding }) => binding.kind === 'name' && above?.kind === 'name' && binding.name === above.name,
    );
    return base.args[index] ?? null;
  }

  /** What `require` or `import()` gives; null for a file that is not there. */
  moduleOf(file: string, specifier: string): Symbol | null {
    const whole = this.moduleOrUnread(file, specifier);
    return whole?.kind === 'external' && isUnread(whole.module) ? null : whole;
  }

  /** As `moduleOf`, with a symbol of an unread module for a script that is missing or was skipped. */
  moduleOrUnread(file: string, specifier: string): Symbol | null {
    return this.imported(file, specifier, '*');
  }

  /** What a module exports under a name, as a type asks for it: `import('./bus').Bus`. The types that comments of JavaScript define are exported as well. */
  exportOfModule(file: string, specifier: string, name: string): Symbol | null {
    const target = this.resolveModule(specifier, file);
    const isDefined = target !== null && this.files.get(target)?.aliases.some((alias) => alias.name === name) === true;
    return isDefined ? { kind: 'alias', file: target, name } : this.imported(file, specifier, name);
  }

  private recordHeritage(file: string, cls: ClassFact): void {
    if (cls.name !== null) this.classesByName.getOrInsertComputed(cls.name, () => []).push({ file, id: cls.id });
    const above = [
      ...cls.interfaces.map((type) => this.lookup(file, type.name)),
      cls.base === null ? null : this.classBehind(file, cls.base),
      ...(cls.traits ?? []).map((trait) => this.classBehind(file, trait)),
    ];
    for (const symbol of above) {
      if (symbol === null) continue;
      const key = symbolKey(symbol);
      const list = this.subclassesOf.get(key) ?? [];
      list.push({ file, id: cls.id });
      this.subclassesOf.set(key, list);
    }
    // An interface that extends another passes its implementations up.
    for (const type of cls.interfaces) this.recordInterfaceBases(file, type, { file, id: cls.id }, 0);
  }

  private recordInterfaceBases(file: string, type: TypeFact, ref: ClassRef, depth: number): void {
    const symbol = this.heritage(file, type);
    if (symbol?.kind !== 'interface' || depth > 10) return;
    for (const base of this.interfaceFact(symbol.file, symbol.name)?.bases ?? []) {
      const parent = this.heritage(symbol.file, base);
      if (parent === null) continue;
      const list = this.subclassesOf.get(symbolKey(parent)) ?? [];
      list.push(ref);
      this.subclassesOf.set(symbolKey(parent), list);
      this.recordInterfaceBases(symbol.file, base, ref, depth + 1);
    }
  }

  /** Concrete classes that implement or extend a class or interface, at any depth; a concrete class itself comes first. */
  concreteClasses(symbol: Symbol): readonly ClassRef[] {
    const result: ClassRef[] = [];
    const seen = new Set<string>();
    const visit = (current: Symbol): void => {
      const key = symbolKey(current);
      if (seen.has(key)) return;
      seen.add(key);
      if (current.kind === 'class' && !this.classFact(current).isAbstract) result.push(current);
      for (const sub of this.subclassesOf.get(key) ?? []) visit({ kind: 'class', ...sub });
    };
    visit(symbol);
    return result;
  }
}

/** Generated files declare thousands. */
const groupInterfaces = oncePerObject(({ interfaces }: FileFacts) => Map.groupBy(interfaces, ({ name }) => name));

/** `aws-sdk:SNS` → the export of that name. */
function externalSymbol(name: string): Symbol {
  const colon = name.lastIndexOf(':');
  return { kind: 'external', module: name.slice(0, colon), name: name.slice(colon + 1) };
}

/** A key that is equal for equal symbols. */
export function symbolKey(symbol: Symbol): string {
  if (symbol.kind === 'external') return `${symbol.module}:${symbol.name}`;
  if (symbol.kind === 'namespace') return `${symbol.file}#*`;
  return 'id' in symbol ? `${symbol.file}#${symbol.kind}${symbol.id}` : variableKey(symbol.file, symbol.name);
}
