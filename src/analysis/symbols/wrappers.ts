import { posix } from 'node:path';
import type { WrapperConfig } from '../../core/config.js';
import { ConfigError } from '../../core/errors.js';
import { nearestNames } from '../../core/nearest.js';
import { packageName } from '../../ir/modules.js';
import { configFileName } from '../../workspace/config.js';
import type { ClassRef, Program, Symbol } from './program.js';

/** A function of the project. */
export interface FunctionPlace {
  readonly file: string;
  readonly id: number;
}

/** Where an entry of the configuration stands: `publishers[0]`. */
interface Entry {
  readonly wrapper: WrapperConfig;
  readonly path: string;
}

/**
 * The functions that an entry under `publishers` or `writers` names; null when it names one of a package. What it names has to be there: with a
 * misspelt entry, nothing would count as a publish or a write by it, and nobody would know.
 */
export function wrappedFunctions(
  program: Program,
  isPackage: (name: string) => boolean,
  entry: Entry,
): readonly FunctionPlace[] | null {
  const { module, export: name, method } = entry.wrapper;
  const specifier =
    [`./${posix.normalize(module)}`, module].find((each) => program.moduleOf(configFileName, each) !== null) ?? module;
  const whole = program.moduleOf(configFileName, specifier);
  if (whole === null || (whole.kind === 'external' && !isPackage(packageName(module)))) {
    const files = [...program.files.keys()].map((file) => file.replace(/(?:\/index)?\.[cm]?[jt]sx?$/, ''));
    throw missing(entry, 'module', ['a file of the project, or a package that it uses', files]);
  }
  if (whole.kind === 'external') return null;
  const symbol = program.exportOfModule(configFileName, specifier, name);
  const exported = program.facts(whole.file).exports.map((each) => each.name);
  if (symbol === null) throw missing(entry, 'export', [`a function or class that '${whole.file}' exports`, exported]);
  if (symbol.kind === 'external') return null;
  const functions = functionsBehind(program, symbol, method);
  if (functions.length > 0) return functions;
  const methods = classesOf(program, symbol).flatMap((ref) => program.classFact(ref).methods.map((each) => each.name));
  if (method === undefined && methods.length === 0)
    throw missing(entry, 'export', [`a function or class that '${whole.file}' exports`, []]);
  throw missing(entry, 'method', [`a method of '${name}'`, methods]);
}

function functionsBehind(
  program: Program,
  symbol: Exclude<Symbol, { kind: 'external' }>,
  method: string | undefined,
): readonly FunctionPlace[] {
  const classes = classesOf(program, symbol);
  if (classes.length > 0) return method === undefined ? [] : classes.flatMap((ref) => methodOf(program, ref, method));
  if (symbol.kind === 'function' && method === undefined) return [symbol];
  // `export const publish = retried(async () => …)`, `export const bus = { publish() { … } }`
  const name = method ?? ('name' in symbol ? symbol.name.split('.').at(-1) : undefined);
  return program
    .facts(symbol.file)
    .functions.filter((fact) => fact.name === name)
    .map(({ id }) => ({ file: symbol.file, id }));
}

/** A class with those that extend it, or those that implement an interface: a call by its type can end in each. */
function classesOf(program: Program, symbol: Symbol): readonly ClassRef[] {
  if (symbol.kind !== 'class' && symbol.kind !== 'interface') return [];
  return [...(symbol.kind === 'class' ? [symbol] : []), ...program.concreteClasses(symbol)];
}

/** A method of a class, or the one that it inherits. */
function methodOf(program: Program, ref: ClassRef, name: string): readonly FunctionPlace[] {
  const { methods, fields } = program.classFact(ref);
  const field = fields.find((each) => each.name === name)?.value;
  const ids = [
    ...methods.filter((each) => each.name === name).map(({ id }) => id),
    ...(field?.kind === 'function' ? [field.id] : []),
  ];
  const base = ids.length > 0 ? null : program.baseOf(ref);
  return base?.kind === 'class' ? methodOf(program, base, name) : ids.map((id) => ({ file: ref.file, id }));
}

/** What is wrong with a field: what was expected there, and the names that it could have. */
function missing(
  { wrapper, path }: Entry,
  field: 'module' | 'export' | 'method',
  [expected, known]: readonly [string, readonly string[]],
): ConfigError {
  const value = wrapper[field];
  const [near] = value === undefined ? known : nearestNames(value, known);
  const found = value === undefined ? 'it is missing' : `found '${value}'`;
  return new ConfigError(
    `'${path}.${field}' in '${configFileName}': expected ${expected}, ${found}${near === undefined ? '' : `; '${near}' may be meant`}.`,
    {
      code: 'config-names-nothing',
      hint: `Correct the entry, or remove it if the function is gone: by this one, nothing would count as a ${path.startsWith('writers') ? 'write' : 'publish'}.`,
      file: configFileName,
    },
  );
}
