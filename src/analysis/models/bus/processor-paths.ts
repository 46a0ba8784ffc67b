// Finds the function behind a processor that is given as a path: `new Worker('mail', path.join(__dirname, 'mail.js'))`.
// Paths here start with a slash, which stands for the root of the project.
import { posix } from 'node:path';
import { EXPORTED, type Expression } from '../../../ir/facts.js';
import { dotted } from '../../../ir/visit.js';
import { alternatives, type FunctionValue } from '../../domain/values.js';
import { isParameter } from '../../interpreter/constants.js';
import { definitionOf } from '../../interpreter/definitions.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { valueOfSymbol } from '../../interpreter/modules.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { declarationOf } from '../../symbols/declarations.js';

export interface Processor {
  readonly value: FunctionValue;
  /** The file that the worker loads in a process or thread of its own. */
  readonly sandbox: string;
}

const UNKNOWN_PART = '${}';
const MAX_DEPTH = 10;
const EXTENSIONS = ['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs'];
const BUILD_FOLDER = /\/(?:dist|build|out|lib)\//;

/** Returns what the file at a path exports. Empty unless each possible path leads to a function. */
export function findProcessors(state: InterpreterState, frame: Frame, path: Expression): readonly Processor[] {
  const files = new Set(readPaths(state, frame, path, 0).map((each) => findSource(state, frame, each)));
  const found = [...files].map((file) => (file === undefined ? [] : readExport(state, file)));
  return found.some((each) => each.length === 0) ? [] : found.flat();
}

function readExport(state: InterpreterState, file: string): readonly Processor[] {
  const symbol = state.program.exportOf(file, 'default') ?? state.program.lookup(file, EXPORTED);
  return alternatives(valueOfSymbol(state, symbol)).flatMap((value) =>
    value.kind === 'function' ? { value, sandbox: file } : [],
  );
}

/** The path names the built file, which may have another extension and folder than its source. */
function findSource(state: InterpreterState, { file }: Frame, path: string): string | undefined {
  const absolute = posix.resolve('/', state.packageOf(file), path);
  const stem = absolute.replace(/\.(?:[cm]?[jt]s|\$\{\})$/, '');
  return [stem, stem.replace(BUILD_FOLDER, '/src/'), stem.replace(BUILD_FOLDER, '/'), `${stem}/index`]
    .flatMap((each) => [posix.extname(absolute), ...EXTENSIONS].map((extension) => each.slice(1) + extension))
    .find((each) => state.program.files.has(each));
}

function readPaths(state: InterpreterState, frame: Frame, e: Expression, depth: number): readonly string[] {
  if (depth > MAX_DEPTH) return [UNKNOWN_PART];
  const read = (part: Expression): readonly string[] => readPaths(state, frame, part, depth + 1);
  const combine = (parts: readonly Expression[]): string[][] =>
    parts.reduce<string[][]>((lists, part) => lists.flatMap((list) => read(part).map((each) => [...list, each])), [[]]);
  // `import.meta` is an expression of the kind `other`.
  const name = e.kind === 'member' && e.object.kind === 'other' ? `__${e.name}` : dotted(e);
  if (name === '__dirname') return [posix.dirname(`/${frame.file}`)];
  if (name === '__filename' || name === '__url') return [`/${frame.file}`];
  if (e.kind === 'cast') return read(e.of);
  if (e.kind === 'choice') return (e.yieldsFirst ? [e.first, ...e.arms] : e.arms).flatMap(read);
  if (e.kind === 'member' && /^(?:pathname|href)$/.test(e.name)) return read(e.object);
  if (e.kind === 'template') return combine(e.parts).map((parts) => parts.join(''));
  if (e.kind === 'call' || e.kind === 'new')
    return combine(e.args).map((args) => callPathFunction(state, frame, dotted(e.callee) ?? '', args));
  const definition =
    e.kind !== 'name' || isParameter(frame.scope, e.name)
      ? null
      : (definitionOf(frame.scope, e.name) ?? declarationOf(state.program.facts(frame.file), e.name)?.value);
  if (definition != null) return read(definition);
  if (e.kind !== 'string' && e.kind !== 'name' && e.kind !== 'member') return [UNKNOWN_PART];
  const value = evaluate(state, { ...frame, nodes: [] }, e);
  return [value.kind === 'string' ? value.value : UNKNOWN_PART];
}

function callPathFunction(state: InterpreterState, { file }: Frame, name: string, args: readonly string[]): string {
  const [first = UNKNOWN_PART, base = UNKNOWN_PART] = args;
  const cwd = posix.resolve('/', state.packageOf(file));
  if (name === 'process.cwd') return cwd;
  if (name === 'require.resolve')
    return /^[./]/.test(first) ? posix.resolve('/', posix.dirname(file), first) : UNKNOWN_PART;
  if (first.startsWith(UNKNOWN_PART)) return UNKNOWN_PART;
  switch (name.split('.').at(-1)) {
    case 'join':
      return posix.join(...args);
    case 'resolve':
      return posix.resolve(cwd, ...args);
    case 'dirname':
      return posix.dirname(first);
    case 'extname':
      return posix.extname(first);
    case 'URL':
      return base.startsWith('/') ? posix.resolve(posix.dirname(base), first) : UNKNOWN_PART;
    case 'fileURLToPath':
    case 'pathToFileURL':
      return first;
    default:
      return UNKNOWN_PART;
  }
}
