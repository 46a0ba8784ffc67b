import { posix } from 'node:path';
import type { ExternalName } from '../../../adapters/adapter.js';
import type { Catalog } from '../../../adapters/catalog.js';
import type { PlugInMatcher } from '../../../adapters/wiring.js';
import type { Expression, FunctionFact } from '../../../ir/facts.js';
import { dotted, visitExpression, visitSteps } from '../../../ir/visit.js';
import { functionKey } from '../../symbols/keys.js';
import type { Program, Symbol } from '../../symbols/program.js';
import { functionsIn } from './contexts.js';

type CallExpression = Extract<Expression, { kind: 'call' }>;

/** Finds Fastify-style plug-ins, `fp(async (app) => …)`, even if their registration is not seen. Returns their argument types by function key. */
export function findPlugIns(program: Program, catalog: Catalog): ReadonlyMap<string, readonly ExternalName[]> {
  const found = new Map<string, readonly ExternalName[]>();
  const imported = [...program.importedModules()];
  for (const matcher of catalog.plugIns.filter(({ family }) => imported.some((module) => isInFamily(family, module)))) {
    for (const { file, functions, top } of program.files.values()) {
      const note =
        (home: FunctionFact | null) =>
        (e: Expression): void => {
          if (e.kind === 'call')
            for (const key of plugInsAt(program, matcher, { file, home, e })) found.set(key, [matcher.gives]);
        };
      visitSteps(top, note(null));
      for (const fact of functions) visitSteps(fact.body, note(fact));
    }
  }
  return found;
}

/** Whether a module is one of a framework's packages: `fastify` covers `fastify/types` and `fastify-plugin`. */
function isInFamily(family: readonly string[], module: string): boolean {
  return family.some((name) => module === name || module.startsWith(`${name}/`) || module.startsWith(`${name}-`));
}

interface Place {
  readonly file: string;
  readonly home: FunctionFact | null;
  readonly e: CallExpression;
}

/** Returns the plug-ins that a call reveals: a wrapper's argument, a function that registers a framework plug-in, or the exports of an autoloaded folder. */
function plugInsAt(
  program: Program,
  { family, wrappers, loaders, call }: PlugInMatcher,
  { file, home, e }: Place,
): readonly string[] {
  const [first, options] = e.args;
  if (first === undefined) return [];
  if (wrappers.includes(packageNamed(program, file, e.callee) ?? '')) return functionsIn(program, file, first, 0);
  const { callee } = e;
  if (callee.kind !== 'member' || callee.name !== call) return [];
  const registered = packageNamed(program, file, first);
  if (registered === null || !isInFamily(family, registered)) return [];
  // A function that calls `app.register(cors)` on its first parameter is a plug-in itself.
  const enclosing =
    home !== null && callee.object.kind === 'name' ? ownerOf(program, file, home, callee.object.name) : [];
  return loaders.includes(registered) && options !== undefined
    ? [...enclosing, ...loadedFrom(program, file, options)]
    : enclosing;
}

/** Returns the key of the nearest enclosing function whose first parameter has this name. */
function ownerOf(program: Program, file: string, home: FunctionFact, name: string): readonly string[] {
  for (
    let fact: FunctionFact | null = home;
    fact !== null;
    fact = fact.parent === null ? null : program.functionFact(file, fact.parent)
  ) {
    const { binding } = fact.parameters[0] ?? {};
    if (binding?.kind === 'name' && binding.name === name) return [functionKey(file, fact.id)];
  }
  return [];
}

/** The package that a name or `require('…')` stands for. */
function packageNamed(program: Program, file: string, e: Expression): string | null {
  const name = dotted(e);
  const [specifier] = e.kind === 'call' && e.callee.kind === 'name' && e.callee.name === 'require' ? e.args : [];
  const symbol: Symbol | null =
    name !== null
      ? program.lookup(file, name)
      : specifier?.kind === 'string'
        ? program.moduleOf(file, specifier.value)
        : null;
  return symbol?.kind === 'external' ? symbol.module : null;
}

/** Returns the functions that a folder's files export by default: `{ dir: path.join(__dirname, 'routes') }`. */
function loadedFrom(program: Program, file: string, options: Expression): readonly string[] {
  const dir = options.kind === 'object' ? options.properties.find(({ name }) => name === 'dir')?.value : undefined;
  const folder = dir === undefined ? null : posix.join(posix.dirname(file), ...stringsIn(dir));
  if (folder === null) return [];
  return [...program.files.keys()]
    .filter((each) => each.startsWith(`${folder}/`))
    .flatMap((each) => {
      const exported = program.exportOf(each, '*default') ?? program.exportOf(each, 'default');
      return exported?.kind === 'function' ? [functionKey(exported.file, exported.id)] : [];
    });
}

/** Returns the string literals of an expression in source order. */
function stringsIn(e: Expression): readonly string[] {
  const texts: { readonly start: number; readonly value: string }[] = [];
  visitExpression(e, (part) => {
    if (part.kind === 'string') texts.push(part);
  });
  return texts.sort((a, b) => a.start - b.start).map(({ value }) => value);
}
