import path from 'node:path';
import { ts } from '../core/typescript.js';
import { isInFolder, isOfTests } from '../workspace/paths.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';
import { compilerOptions, programOf, type Texts } from './compiler.js';
import { parse } from './edits.js';
import { findNewErrors } from './new-errors.js';
import { errorsOfOwnCompiler } from './own-compiler.js';
import { directoriesUp, parseJson, property } from './style.js';
import { ANY_PACKAGE_NAME } from '../workspace/runtime-package.js';

const MISSING_MODULE = 2307;

/** Messages of the syntax errors of a file. */
export function syntaxErrors(source: ts.SourceFile): readonly string[] {
  const program = ts.createProgram({
    rootNames: [source.fileName],
    options: { noResolve: true, noLib: true, allowJs: true },
    host: {
      getSourceFile: (name) => (name === source.fileName ? source : undefined),
      getDefaultLibFileName: () => 'lib.d.ts',
      writeFile: () => undefined,
      getCurrentDirectory: () => '/',
      getCanonicalFileName: (name) => name,
      useCaseSensitiveFileNames: () => true,
      getNewLine: () => '\n',
      fileExists: (name) => name === source.fileName,
      readFile: () => undefined,
    },
  });
  return program
    .getSyntacticDiagnostics(source)
    .map(
      (diagnostic) =>
        `${ts.flattenDiagnosticMessageText(diagnostic.messageText, ' ')} (line ${source.getLineAndCharacterOfPosition(diagnostic.start).line + 1})`,
    );
}

/** What the compiler says of a result. */
export interface TypesCheck {
  /** Errors that were not there before. */
  readonly errors: readonly string[];
  /** Events that are new, and whose message has a field that the event's own would replace or that is no time. */
  readonly reserved: readonly string[];
  /** False if some of the files could not be checked, or not by the TypeScript 7 of their project. */
  readonly isComplete: boolean;
}

/**
 * Type errors that the changed files have after and had not before, each under the tsconfig that is nearest to it. Null when types
 * can't be had: no tsconfig, or the project's dependencies are not installed. The files on disk are not touched.
 * `unwritten` are all changes that the disk does not have, if there are more than those to check.
 */
export function checkTypes(
  workspace: Workspace,
  changes: readonly Change[],
  serviceRoot: string,
  unwritten = changes,
): TypesCheck | null {
  const isTyped = ({ file }: Change): boolean => /\.[cm]?tsx?$/.test(file);
  const inMemory = [...(workspace.overlaid ?? [])].map(([file, text]) => ({ file, before: text, after: text }));
  const files = [...inMemory, ...unwritten].filter(isTyped);
  const tsconfigs = new Map<string, Change[]>();
  for (const change of changes.filter(isTyped)) {
    const tsconfig = findTsconfig(workspace, change.file) ?? findTsconfig(workspace, `${serviceRoot}/x.ts`);
    if (tsconfig !== null) tsconfigs.set(tsconfig, [...(tsconfigs.get(tsconfig) ?? []), change]);
  }
  const checks = [...tsconfigs].map(([tsconfig, own]) => checkUnder(workspace, tsconfig, own, files));
  if (checks[0] === undefined || checks[0] === null) return null;
  const known = checks.filter((check) => check !== null);
  return {
    errors: known.flatMap(({ errors }) => errors),
    reserved: known.flatMap(({ reserved }) => reserved),
    isComplete:
      [...tsconfigs.values()].flat().length === changes.filter(isTyped).length &&
      checks.every((check) => check?.isComplete === true),
  };
}

/**
 * Returns the errors that the project's installed compiler finds in the new TypeScript files of a folder, as
 * `file:line message`. Returns null if they cannot be checked, as while a package has to be installed or built.
 */
export function checkNewFiles(
  workspace: Workspace,
  changes: readonly Change[],
  folder: string,
): readonly string[] | null {
  const files = changes.filter(
    ({ file, before }) => before === null && file.endsWith('.ts') && isInFolder(file, folder) && !isOfTests(file),
  );
  if (files.length === 0) return [];
  const tsconfig = findTsconfig(workspace, `${folder}/x.ts`);
  if (tsconfig === null || !hasInstall(workspace, `${folder}/x.ts`)) return null;
  const absolute = (file: string): string => path.resolve(workspace.root, file);
  const found = errorsOfOwnCompiler(
    absolute(tsconfig),
    new Map(files.map(({ file, after }) => [absolute(file), after ?? ''])),
  );
  const errors = files.flatMap(({ file }) => (found?.get(absolute(file)) ?? []).map((error) => ({ ...error, file })));
  if (found === null || errors.some(({ code }) => code === MISSING_MODULE)) return null;
  return errors.map(({ file, line, message }) => `${file}:${line} ${message}`);
}

/** Checks the files of one tsconfig; what they import is as the other changes make it. */
function checkUnder(
  workspace: Workspace,
  tsconfigFile: string,
  own: readonly Change[],
  files: readonly Change[],
): TypesCheck | null {
  if (!hasInstall(workspace, own[0]?.file ?? '') || own.some(({ file }) => lacksRuntime(workspace, file))) return null;
  const absolute = (file: string): string => path.resolve(workspace.root, file);
  const tsconfig = absolute(tsconfigFile);
  const options = compilerOptions(tsconfig);
  const texts = (when: 'before' | 'after'): Texts =>
    new Map(files.map((change) => [absolute(change.file), change[when] ?? '']));
  const after = texts('after');
  const names = new Map(own.map(({ file }) => [absolute(file), file]));
  const { errors, isSubstitute } = findNewErrors({
    tsconfig,
    options,
    before: texts('before'),
    after,
    files: [...names.keys()],
    generated: own.filter(({ before }) => before === null).map(({ file }) => absolute(file)),
  });
  let program: ts.Program | undefined;
  const reserved = own
    .filter(addsEvent)
    .flatMap(({ file, before }) =>
      reservedFields((program ??= programOf(after, options)), absolute(file), before ?? '').map(
        (text) => `${file}: ${text}`,
      ),
    );
  return {
    errors: errors.map(({ file, message }) => `${names.get(file)}: ${message}`),
    reserved,
    isComplete: !isSubstitute,
  };
}

/**
 * Whether the package around a file is installed: half of its dependencies or more, and Node's typings if it declares them.
 * The project's own typings for a dependency are no install, and neither are a few packages of a monorepo's root.
 */
function hasInstall(workspace: Workspace, file: string): boolean {
  const needsTypings = listDeclared(workspace, file, 'devDependencies').includes('@types/node');
  if ((needsTypings && !isInstalled(workspace, file, '@types/node')) || lacksRuntime(workspace, file)) return false;
  const dependencies = listDeclared(workspace, file, 'dependencies');
  const installed = dependencies.filter((name) => isInstalled(workspace, file, name));
  return dependencies.length > 0 && installed.length * 2 >= dependencies.length;
}

/** Whether the package around a file depends on the runtime, under any of its names, and has not installed it. */
function lacksRuntime(workspace: Workspace, file: string): boolean {
  return listDeclared(workspace, file, 'dependencies').some(
    (name) => ANY_PACKAGE_NAME.test(name) && !isInstalled(workspace, file, name),
  );
}

function listDeclared(workspace: Workspace, file: string, group: string): readonly string[] {
  return (
    directoriesUp(file)
      .map((directory) => Object.keys(property(parseJson(workspace.read(`${directory}package.json`)), group) ?? {}))
      .find((names) => names.length > 0) ?? []
  );
}

function isInstalled(workspace: Workspace, file: string, name: string): boolean {
  const folders = [path.dirname(path.resolve(workspace.root, file))];
  for (const folder of folders) if (path.dirname(folder) !== folder) folders.push(path.dirname(folder));
  return folders.some((folder) =>
    [name, `@types/${name}`].some((each) => ts.sys.directoryExists(path.join(folder, 'node_modules', each))),
  );
}

function addsEvent({ file, before, after }: Change): boolean {
  return after?.includes('integrationEvent') === true && findNewEvents(parse(file, after), before ?? '').length > 0;
}

/** Returns the messages of the `integrationEvent(…)` calls that the old text does not have. */
function findNewEvents(source: ts.SourceFile, old: string): readonly ts.Expression[] {
  const found: ts.Expression[] = [];
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (
      ts.isCallExpression(node) &&
      node.expression.getText(source) === 'integrationEvent' &&
      !old.includes(node.getText(source))
    )
      found.push(...node.arguments.slice(0, 1));
  };
  visit(source);
  return found;
}

/** Describes each new event whose message has, by its type, an `eventId`, or an `occurredAt` that is not a time. */
function reservedFields(program: ts.Program, file: string, old: string): readonly string[] {
  const source = program.getSourceFile(file);
  const checker = program.getTypeChecker();
  const found: string[] = [];
  for (const message of source === undefined ? [] : findNewEvents(source, old)) {
    const type = checker.getTypeAtLocation(message);
    if (type.getProperty('eventId') !== undefined) found.push("an 'eventId' of its own");
    const time = type.getProperty('occurredAt');
    if (time !== undefined && !isTime(checker.getNonNullableType(checker.getTypeOfSymbolAtLocation(time, message))))
      found.push("an 'occurredAt' that is neither a Date nor a string");
  }
  return found;
}

function isTime(type: ts.Type): boolean {
  if (type.isUnion()) return type.types.every(isTime);
  return (
    (type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.StringLike | ts.TypeFlags.Never)) !== 0 ||
    type.getSymbol()?.getName() === 'Date'
  );
}

function findTsconfig(workspace: Workspace, file: string): string | null {
  return (
    directoriesUp(file)
      .map((directory) => `${directory}tsconfig.json`)
      .find((candidate) => workspace.read(candidate) !== null) ?? null
  );
}
