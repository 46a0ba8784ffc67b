/**
 * Finds and writes the option `database: () => this.db` of `withInbox`.
 *
 * The inbox needs the database before the subscriber's first query, which may be several calls away. In order of
 * preference, the expression is: a query's root that the subscriber can use as it is; an import or a Nest provider; a
 * path through the fields of its helpers; a module's constant that is exported for the purpose.
 *
 * - A source is an expression with the imports that it needs. In its text, `find(Token)` is a placeholder for a look-up
 *   in Nest's container.
 * - The root of a query is what its chain starts from, such as `this.db`.
 * - The host is the function that gets the inbox.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { ormRewriters } from '../../../adapters/orms.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, findIn, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { isCommonJs } from '../../../editing/requires.js';
import { findVariable, freeName, identifiersIn, moduleNames } from '../../../editing/scope.js';
import { indentAt, quoted } from '../../../editing/style.js';
import { forService } from '../../../outbox-code/node/old-typeorm.js';
import type { ClientSource, RouteImport } from '../../../outbox-code/node/route-file.js';
import { isInFolder } from '../../../workspace/paths.js';
import type { Code } from '../reading/code/code.js';
import { isLoadedAtRunTime, sourcesOf } from '../reading/code/sources.js';
import { fileOf, isQuery, isWrite, type QueryStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isDefaultConnection } from '../reading/pools/pool-makers.js';
import { findClientSource, importOf, NEST_CLASSES } from '../reading/values/client-source.js';
import { follow, injectionsOf } from '../reading/values/constants.js';
import { fieldsOf, findInjected } from './injected.js';
import { toPoolSteps } from './pool-roots.js';

export interface DatabaseSource extends ClientSource {
  /** A constant that its file has to export first. */
  readonly unexported?: ts.VariableStatement;
}

/**
 * Returns an expression by which a subscriber reaches its database before its first query, or null if there is none: the
 * inbox has to be asked before any of the work runs.
 */
export function findDatabase(state: ScopeState): DatabaseSource | null {
  const queries = state.steps.filter(isQuery);
  // The queries with a root of their own, as opposed to those on a transaction or a dedicated connection.
  const direct = queries.filter(({ enlistment }) => enlistment === 'needed' || enlistment === 'present');
  const found = findDatabaseOfQueries(state, direct);
  if (found !== null) return found;
  // Only with `joinPool` do the other queries join the inbox's transaction, so only then does their pool count.
  if (!state.code.isJoined) return null;
  const fromPools = queries.flatMap((step) => toPoolSteps(state.code, step));
  return findDatabaseOfQueries(state, fromPools);
}

/** Returns the database behind some queries. An expression that the subscriber can use as it is comes first. */
function findDatabaseOfQueries(state: ScopeState, queries: readonly QueryStep[]): DatabaseSource | null {
  const { code } = state;
  const orm = ormRewriters.find(({ id }) => id === code.context.service.orm);
  const roots = [...queries.filter(isWrite), ...queries].map((step) => rootOf(state, step));
  const inPlace = roots.find((root) => isVisible(state, root));
  if (inPlace !== undefined) return { text: inPlace.getText(), imports: [] };
  const hasNamedConnection = roots.some((root) =>
    injectionsOf(root).some(
      ({ expression, arguments: given }) =>
        !isDefaultConnection(code, given[orm?.injectors?.[expression.getText()] ?? -1]),
    ),
  );
  const candidates = [
    ...roots
      .map((root) => findClientSource(code, root, ''))
      .filter((source) => source === null || !createsObject(source)),
    ...(orm === undefined || hasNamedConnection ? [] : findServiceConnections(state, orm)),
  ];
  const [found = null] = [
    ...candidates.filter((source) => source !== null && isUsableInHost(state, source)),
    ...queries.flatMap((step) => findFieldPath(state, step) ?? []),
    ...roots.flatMap((root) => findPrivateConstant(state, root) ?? []),
  ];
  if (found === null) return null;
  return findInjected(state.host, found, orm) ?? found;
}

/** Adds what the expression needs to the subscriber's file, and returns its text there. */
export function writeDatabase(
  { edits, host, code }: ScopeState,
  { text, imports, unexported }: DatabaseSource,
): string {
  if (unexported !== undefined) {
    const { file, source, text: written, style } = edits.set.open(fileOf(unexported));
    const lineBreak = /\n$/.test(written) ? '' : style.eol;
    const line = `${lineBreak}module.exports.${text} = ${text}${style.semicolon}${style.eol}`;
    if (isCommonJs(source)) edits.set.insert(file, written.length, line);
    else edits.set.insert(file, unexported.getStart(), 'export ');
  }
  const source = host.getSourceFile();
  for (const each of imports) if (!moduleNames(source).has(each.name)) edits.import(host, each);
  const owner = ts.findAncestor(host, ts.isClassDeclaration);
  // `find(Token)` becomes `this.moduleRef.get(Token, { strict: false })`. The class gets that field if it has none.
  if (!NEST_LOOKUP.test(text) || owner === undefined) return text;
  const present = fieldsOf(owner)
    .find(({ type }) => type?.getText() === 'ModuleRef')
    ?.name.getText();
  const name = present ?? freeName(['moduleRef', 'inboxModuleRef'], new Set(owner.getText().match(/\w+/g)));
  if (present === undefined) {
    const file = fileOf(owner);
    const { text: written, style } = edits.set.open(file);
    const indent = indentAt(written, owner.members[0]?.getStart() ?? 0);
    const field = `@Inject(ModuleRef) private readonly ${name}!: ModuleRef${style.semicolon}`;
    edits.set.insert(file, owner.members.pos, `${style.eol}${indent}${field}${style.eol}`);
    edits.set.need(file, 'Inject', '@nestjs/common');
    edits.set.need(file, 'ModuleRef', '@nestjs/core');
  }
  const isUnknown = /^find\([^]*\)$/.test(text) && !/\)\./.test(text) && code.context.service.orm !== null;
  const typeArgument = isUnknown ? '<unknown>' : '';
  return text.replace(/(?<![.\w])find\(((?:[^()]|\(\))*)\)/g, `this.${name}.get${typeArgument}($1, { strict: false })`);
}

const NEST_LOOKUP = /(?<![.\w])find\(/;

/** Returns what a query starts from, without `enlist(…)`. A local variable is replaced by its value, unless that is a new object. */
function rootOf({ code }: ScopeState, { root }: QueryStep): ts.Expression {
  const given = unwrap(root);
  const isEnlisted = ts.isCallExpression(given) && code.generatedName(given) === 'enlist';
  const node = isEnlisted ? (given.arguments[0] ?? given) : given;
  const isLocal =
    ts.isIdentifier(node) && ts.findAncestor(findVariable(node, node.text) ?? undefined, isFunctionNode) !== undefined;
  const value = isLocal ? follow(code, { node, frame: null }).node : node;
  return createsObject({ text: value.getText(), imports: [] }) ? node : value;
}

/** Whether an expression means the same at the start of the region, and does not depend on the message. */
function isVisible({ host, region }: ScopeState, root: ts.Expression): boolean {
  if (fileOf(root) !== fileOf(host) || createsObject({ text: root.getText(), imports: [] })) return false;
  const ownerOfThis = (node: ts.Node): ts.Node | undefined => {
    const fn = ts.findAncestor(node, (each) => isFunctionNode(each) && !ts.isArrowFunction(each));
    return fn === undefined || ts.isClassLike(fn.parent) ? ts.findAncestor(node, ts.isClassLike) : fn;
  };
  const hasThis = findIn(root, ({ kind }) => kind === ts.SyntaxKind.ThisKeyword) !== undefined;
  const [start = host] = region.statements;
  return (
    (!hasThis || ownerOfThis(root) === ownerOfThis(start)) &&
    identifiersIn(root).every((name) => {
      const declaration = findVariable(name, name.text);
      return declaration === findVariable(start, name.text) && (declaration === null || !isInside(declaration, host));
    })
  );
}

/** Follows the fields by which the subscriber calls its way down to a query: `this.orders`, `.repository`, `.db`. */
function findFieldPath(state: ScopeState, step: QueryStep): ClientSource | null {
  const fields: string[] = [];
  let object = rootOf(state, step);
  for (let { frame } = step; !isVisible(state, object); frame = frame.parent) {
    const path = /^this((?:\.[\w$]+)*)$/.exec(object.getText())?.[1];
    const callee = frame.site !== null && ts.isCallExpression(frame.site) ? unwrap(frame.site.expression) : null;
    const isMethodCall =
      callee !== null && ts.isPropertyAccessExpression(callee) && callee.name.text === frame.fn.name?.getText();
    if (path === undefined) return null;
    if (frame.parent === null) return null;
    if (!isMethodCall) return null;
    // A command bus has a method of the handler's name, too.
    if (state.code.resolved(frame.site ?? callee)?.callee.kind !== 'project') return null;
    fields.unshift(...path.split('.').slice(1));
    object = callee.expression;
  }
  const { style } = state.edits.set.open(fileOf(state.host));
  const isTyped = /\.[cm]?tsx?$/.test(fileOf(state.host));
  // The fields are often private, so TypeScript code reads them with `Reflect.get`.
  const read = (text: string, name: string, at: number): string => {
    if (!isTyped) return `${text}.${name}`;
    const target = at === 0 ? text : `${text} as object`;
    return `Reflect.get(${target}, ${quoted(style, name)})`;
  };
  const text = fields.reduce(read, object.getText());
  return { text: isTyped ? `${text} as unknown` : text, imports: [] };
}

/** Returns the root as an import, if it is a constant of a module that does not export it yet. */
function findPrivateConstant(state: ScopeState, root: ts.Expression): DatabaseSource | null {
  const declaration = ts.isIdentifier(root) ? findVariable(root, root.text) : null;
  const statement = declaration?.parent.parent;
  if (statement === undefined || !ts.isVariableStatement(statement) || !ts.isSourceFile(statement.parent)) return null;
  const { declarations, flags } = statement.declarationList;
  const file = fileOf(statement);
  const exportsSingleValue = /^module\.exports\s*=\s*[^\s{]/m.test(statement.parent.text);
  const source = { text: root.getText(), imports: [{ name: root.getText(), file }], unexported: statement };
  const isPlain = declarations.length === 1 && (flags & ts.NodeFlags.Const) !== 0 && statement.modifiers === undefined;
  if (!isPlain) return null;
  // After `module.exports = value`, a further export would become a property of that value.
  if (exportsSingleValue) return null;
  if (!isInFolder(file, state.code.context.service.root)) return null;
  if (!isUsableInHost(state, source)) return null;
  return source;
}

/**
 * Whether an expression may create an object, such as a second pool, which would not be the one that the queries use.
 * Any call counts, except known getters such as `.getRepository(…)` and `.collection(…)`.
 */
function createsObject({ text }: ClientSource): boolean {
  return /\b(?:new|await)\b|\(|\[/.test(
    text.replace(/(?:\.(?:get\w*Repository|collection|db|model)|^find)(?:<[^()]*>)?\([^()]*\)/g, ''),
  );
}

/** The service's own connection: Nest's, or the only one that a file exports. */
function findServiceConnections({ code, host }: ScopeState, orm: OrmFacts): readonly ClientSource[] {
  const { provider, connection } = orm;
  const sources = sourcesOf(code);
  const isProvided = provider !== undefined && sources.some(({ text }) => provider.module.test(text));
  // Beside Nest's module, or in a file that nothing imports, an exported connection is the migration tool's.
  const isUsed = (file: string): boolean => !isProvided && (file === fileOf(host) || isLoadedAtRunTime(code, file));
  const exported = sources.flatMap(({ file, text }): readonly ClientSource[] => {
    const source = connection?.test(text) === true && isUsed(file) ? code.project.source(file) : null;
    if (source === null) return [];
    return source.statements.flatMap((statement): readonly ClientSource[] => {
      if (
        ts.isClassDeclaration(statement) &&
        connection?.test(statement.heritageClauses?.[0]?.getText() ?? '') === true
      ) {
        if (statement.name === undefined) return [];
        return [{ text: `find(${statement.name.text})`, imports: [{ name: statement.name.text, file }] }];
      }
      const whole = wholeExportOf(statement);
      if (whole !== null && connection?.test(whole.value.getText()) === true)
        return [importedWhole(code, host.getSourceFile(), file, whole.exported)];
      const [only] = ts.isVariableStatement(statement) ? statement.declarationList.declarations : [];
      if (only === undefined) return [];
      if (connection?.test(only.initializer?.getText() ?? '') !== true) return [];
      const name = only.name.getText();
      const isAtHand = file === fileOf(host) && ts.isIdentifier(only.name) && findVariable(host, name) === only;
      const found = isAtHand ? { name, file } : importOf(code, source, name);
      if (found === null) return [];
      return [{ text: found.name, imports: [found] }];
    });
  });
  const global =
    orm.global !== undefined && sources.some(({ text }) => orm.global?.connects.test(text)) ? [orm.global.source] : [];
  return [
    ...(isProvided ? [forService(code.context, provider.source)] : []),
    ...(exported.length === 1 ? exported : []),
    ...global,
  ];
}

/** Returns the value of `export default …` or `module.exports = …`, or of the constant that it names. */
function wholeExportOf(statement: ts.Statement): { readonly value: ts.Node; readonly exported: string } | null {
  const assignment = ts.isExpressionStatement(statement) ? statement.expression : statement;
  const isCommon = ts.isBinaryExpression(assignment) && assignment.left.getText() === 'module.exports';
  const defaultExport = ts.isExportAssignment(statement) ? statement.expression : null;
  const given = isCommon ? assignment.right : defaultExport;
  if (given === null) return null;
  const value = ts.isIdentifier(given) ? findVariable(given, given.text)?.initializer : given;
  if (value === undefined || !ts.isCallOrNewExpression(value)) return null;
  return { value, exported: isCommon ? '*' : 'default' };
}

/**
 * Returns a file's default export or `module.exports` as a source, under the name of an existing import if there is
 * one.
 */
function importedWhole(code: Code, source: ts.SourceFile, file: string, exported: string): ClientSource {
  const names = moduleNames(source);
  const present = [...names].find((name) => {
    const found = importOf(code, source, name);
    return found !== null && 'file' in found && found.file === file && found.exported === exported;
  });
  const name = present ?? freeName(['database', 'inboxDatabase'], names);
  return { text: name, imports: [{ name, exported, file }] };
}

/** Whether the subscriber can use a source: the names of its imports are free, and `find(…)` is in a class of Nest. */
function isUsableInHost({ code, host }: ScopeState, { text, imports }: ClientSource): boolean {
  const source = host.getSourceFile();
  const owner = ts.findAncestor(host, ts.isClassDeclaration);
  const fn = ts.findAncestor(host, (each) => isFunctionNode(each) && !ts.isArrowFunction(each));
  // A method that never uses `this` may be handed to a bus unbound.
  const isInNest =
    (decoratorNames(host).length > 0 || /\bthis\b/.test(host.getText())) &&
    owner !== undefined &&
    (fn === undefined || fn.parent === owner) &&
    decoratorNames(owner).some((name) => NEST_CLASSES.test(name));
  const isSameImport = (one: RouteImport, other: RouteImport | null): boolean => {
    if ('file' in one) return one.file === source.fileName || (other !== null && 'file' in other);
    return other !== null && 'package' in other && other.package === one.package;
  };
  const isFree = (each: RouteImport): boolean =>
    ts.findAncestor(findVariable(host, each.name) ?? undefined, isFunctionNode) === undefined &&
    (!moduleNames(source).has(each.name) || isSameImport(each, importOf(code, source, each.name)));
  return (isInNest || !NEST_LOOKUP.test(text)) && imports.every(isFree);
}
