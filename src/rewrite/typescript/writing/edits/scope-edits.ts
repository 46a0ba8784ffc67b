/**
 * `ScopeEdits` collects the edits inside a scope, such as `capture(…)`, `afterCommit(…)` and `commitSoFar()`. It also
 * adds the imports and generated files that they need.
 *
 * - A stem is the path of a generated file in the outbox folder, without extension.
 * - The owner of such a folder is the service, or a shared library, whose functions forward to those of the service.
 * - The entry is the generated file that re-exports the others.
 */
import path from 'node:path';
import type { ServiceConfig } from '../../../../core/config.js';
import type { Edit } from '../../../../core/edit.js';
import { note } from '../../../../core/note.js';
import type { NewFile } from '../../../../core/outcome.js';
import { SCOPE_NAMES } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, type FunctionNode, findIn, statementOf, unwrap } from '../../../../editing/ast.js';
import { EditSet } from '../../../../editing/edits.js';
import { finishEdits, specifierOf } from '../../../../editing/imports.js';
import { addLoads, addRequires, isCommonJs } from '../../../../editing/requires.js';
import { findVariable } from '../../../../editing/scope.js';
import { indentAt, quoted, type TextStyle } from '../../../../editing/style.js';
import { codeFile, outboxLanguage } from '../../../../outbox-code/common/language.js';
import { entryFile, canExportRoute, type Exported } from '../../../../outbox-code/node/entry.js';
import { renderLibraryFiles } from '../../../../outbox-code/node/library.js';
import type { RouteImport, NewRoute } from '../../../../outbox-code/node/route-file.js';
import { renderMissingFiles } from '../../../../outbox-code/node/support-files.js';
import { isExported } from '../../../../workspace/entry.js';
import { isRuntimeFile } from '../../../../workspace/layout.js';
import { canImportOutbox, findLibrary, packageOf } from '../../../../workspace/libraries.js';
import { isInFolder } from '../../../../workspace/paths.js';
import { sharedPoolOf } from '../../../../workspace/shared-pools.js';
import { isJavaScript } from '../../../engine/languages.js';
import type { Verdict } from '../../../engine/verdict.js';
import { isEmitStatement } from '../../reading/calls/listeners.js';
import { oncePerView, type Code } from '../../reading/code/code.js';
import { generatedSpecifier, entryEdits } from '../../reading/code/generated-imports.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  rangeOf,
  type QueryStep,
  type TraceStep,
  type PublishStep,
} from '../../reading/code/steps.js';
import type { PlanState, SendMode, RegionEdits, Statements } from '../../rules/plan-state.js';
import { importOf } from '../../reading/values/client-source.js';
import { makeAsync, toBlock, trackBody } from './wrap.js';

/** The generated file that exports each function. */
const EXPORTED_BY = {
  dualPublish: 'scope',
  DualPublish: 'decorator',
  storeOnly: 'scope',
  StoreOnly: 'decorator',
  withOutbox: 'scope',
  WithOutbox: 'decorator',
  waitFor: 'scope',
  afterCommit: 'scope',
  commitSoFar: 'scope',
  enlist: 'enlist',
  capture: 'capture',
  captureCall: 'capture',
  sendAs: 'capture',
  storeAhead: 'store-ahead',
  harmless: 'harmless',
  outsideScope: 'outside-scope',
  noteSend: 'legacy-send',
  recoverWith: 'recover-with',
} as const;

/** The state of planning one scope, together with its edits. */
export interface ScopeState extends PlanState {
  readonly edits: ScopeEdits;
}

/** The edits of one captured rewrite, with the imports of generated code that they need. */
export class ScopeEdits implements RegionEdits {
  readonly set: EditSet;
  private readonly wrapped = new Set<string>();
  /** The generated files that are imported, by their folder. */
  private readonly used = new Map<string, { readonly owner: ServiceConfig; readonly stems: Set<string> }>();
  /** For each file, the specifiers of generated files that it has to load even if it uses none of their names. */
  private readonly loads = new Map<string, Set<string>>();
  /** The bodies that go into `waitFor`, once the edits inside them are made. */
  private readonly listeners: ts.Block[] = [];
  /** What the service's entry has to export. */
  private readonly exported: Exported[] = [];

  constructor(
    private readonly code: Code,
    private readonly verdict: Verdict,
    readonly isDefault = false,
  ) {
    this.set = new EditSet(code.context.workspace);
  }

  /** Returns true the first time it is asked about a node: a helper can be reached by several calls. */
  isNew(node: ts.Node, purpose: string): boolean {
    const key = keyOf(node, purpose);
    if (this.wrapped.has(key)) return false;
    this.wrapped.add(key);
    return true;
  }

  /** Turns `node` into `name(before node after)`. Of two wraps that start at one offset, the outer one must come first. */
  wrap(node: ts.Node, name: keyof typeof EXPORTED_BY, before = '', after = ''): void {
    if (!this.isNew(node, name) || (name === 'enlist' && this.code.isJoined)) return;
    if (name === 'waitFor' && enclosingFunction(node)?.body === node) this.checkListener(node);
    if (ts.isBlock(node)) {
      this.listeners.push(node);
      return this.needFunction(node, name);
    }
    if (name === 'waitFor' && isEmitStatement(this.code, node)) this.emitAsync(node);
    // The scan looks for the call at the start of its chain, so it takes over parentheses that are there.
    const parentheses = name === 'enlist' || name === 'capture' ? parenthesesAround(node) : null;
    const { file, start, end } = rangeOf(parentheses ?? node);
    if (parentheses === null) {
      this.set.insert(file, start, `${name}(${before}`);
      this.set.insert(file, end, `${after})`);
    } else this.set.replace(file, { start, end: start + 1 }, `${name}(${before}`);
    this.needFunction(node, name);
  }

  /** Checks an event listener whose body goes into `waitFor`. */
  private checkListener(body: ts.Node): void {
    const listener = enclosingFunction(body);
    // Such a caller may catch an error, which `waitFor` would turn into a rollback.
    const callers = listener === null ? [] : this.code.callersOf(listener);
    const [caller] = callers.filter((call) => this.code.resolved(call)?.deliveries === undefined);
    if (caller !== undefined)
      this.verdict.refuse(
        'publish-in-closure',
        `The scope cannot wait for a listener that ${describe(caller)} also calls. Register an arrow function that calls it.`,
      );
    if (!this.isDefault)
      this.verdict.notes.add(
        `The handler now waits for the listener ${describe(body.parent)}. An error that it does not catch rolls the writes back.`,
      );
  }

  /** Only `emitAsync` returns the promises of the listeners. */
  private emitAsync({ expression }: ts.CallExpression): void {
    this.set.replace(fileOf(expression), { start: expression.end - 'emit'.length, end: expression.end }, 'emitAsync');
    this.verdict.notes.addAbout(describe(expression), (calls) =>
      note('task', `A mock of the emitter needs 'emitAsync', which replaces ${calls}.`),
    );
  }

  defer(node: ts.Node, mode: SendMode): void {
    const { style } = this.set.open(fileOf(node));
    // The result may be of type `any`, which typed lint rules forbid to return.
    const isBlock = mode === 'unawaited' && ts.isExpressionStatement(node.parent) && !isJavaScript(fileOf(node));
    const [open, close] = isBlock ? ['{ ', `${style.semicolon} }`] : ['', ''];
    this.wrap(node, 'afterCommit', `() => ${open}`, close + renderModeArgument(mode, style));
  }

  /** Moves consecutive statements into `afterCommit(() => { … })`. */
  deferBlock(statements: Statements, mode: SendMode): void {
    const [first] = statements;
    if (!statements.every((each) => this.isNew(each, 'afterCommit'))) return;
    const { file, start } = rangeOf(first);
    const range = { start, end: (statements.at(-1) ?? first).end };
    const { text, style } = this.set.open(file);
    const pauses = (node: ts.Node): boolean =>
      (ts.isAwaitExpression(node) || node.kind === ts.SyntaxKind.AwaitKeyword) &&
      enclosingFunction(node) === enclosingFunction(first);
    const hasAwait = statements.some((each) => findIn(each, pauses) !== undefined);
    const head = hasAwait ? 'await afterCommit(async ' : 'afterCommit(';
    const block = toBlock(this.set.rendered(file, range), indentAt(text, start), style);
    const isFollowedInLine = /^[ \t]*[^\s}/]/.test(text.slice(range.end));
    const semicolon = isFollowedInLine ? ';' : style.semicolon;
    this.set.drop(file, range);
    this.set.replace(file, range, `${head}() => ${block}${renderModeArgument(mode, style)})${semicolon}`);
    this.needFunction(first, 'afterCommit');
  }

  /**
   * Inserts `await commitSoFar()`. `isShared`: other code runs the statement too, perhaps in a scope that is one
   * transaction and must not be committed early.
   */
  commitBefore(statement: ts.Node, isShared = false): void {
    if (!this.isNew(statement, 'commitSoFar') || (isShared && this.hasSharedCommit(statement))) return;
    // A line in the middle of the helper's own rewrite would keep that from being undone.
    const next =
      isShared && /^await commitSoFar\(\);?$/.test(statement.getText()) ? neighbourOf(statement, 1) : undefined;
    if (next !== undefined) return this.commitBefore(next, isShared);
    this.allowAwait(enclosingFunction(statement));
    this.insertBefore(statement, [`await commitSoFar(${isShared ? '{ ifQuiet: true }' : ''})`]);
    this.needFunction(statement, 'commitSoFar');
  }

  /** Like `commitBefore`, but the writes that follow commit by themselves. */
  endHoldsBefore(statement: ts.Node): void {
    if (!this.isNew(statement, 'commitSoFar')) return;
    const { style } = this.set.open(fileOf(statement));
    this.allowAwait(enclosingFunction(statement));
    this.insertBefore(statement, [`await commitSoFar({ holds: ${quoted(style, 'none')} })`]);
    this.needFunction(statement, 'commitSoFar');
  }

  /** Inserts statements, and gives braces to a branch or a loop's body that lacks them. `edit` edits the statement itself. */
  insertBefore(statement: ts.Node, lines: readonly string[], edit?: () => void): void {
    const { file, start } = rangeOf(statement);
    const { text, style } = this.set.open(file);
    const at = ts.getLeadingCommentRanges(text, statement.pos)?.[0]?.pos ?? start;
    const needsBraces = statementOf(statement)?.statement !== statement;
    const outer = `${style.eol}${indentAt(text, needsBraces ? statement.pos : at)}`;
    const inner = needsBraces ? `${outer}${style.indent}` : outer;
    const end = needsBraces || /\n[ \t]*$/.test(text.slice(0, at)) ? `${style.semicolon}${inner}` : '; ';
    const space = /\s*$/.exec(text.slice(statement.pos, at))?.[0] ?? '';
    const opens = needsBraces && this.isNew(statement, 'braces');
    if (opens && at - space.length === statement.pos)
      this.set.replace(file, { start: statement.pos, end: at }, ` {${inner}`);
    else if (opens) this.set.insert(file, statement.pos, ' {');
    this.set.insert(file, at, lines.map((line) => `${line}${end}`).join(''));
    edit?.();
    if (opens) this.set.insert(file, statement.end, `${outer}}`);
  }

  commitAfter(statement: ts.Node): void {
    if (!this.isNew(statement, 'commitAfter')) return;
    this.allowAwait(enclosingFunction(statement));
    const file = fileOf(statement);
    const { text, style } = this.set.open(file);
    const end = ts.getTrailingCommentRanges(text, statement.end)?.at(-1)?.end ?? statement.end;
    const isAlone = /^[ \t]*\r?\n/.test(text.slice(end));
    if (isAlone) {
      const indent = indentAt(text, statement.getStart());
      this.set.insert(file, end, `${style.eol}${indent}await commitSoFar()${style.semicolon}`);
    } else {
      const separator = text[end - 1] === ';' ? ' ' : '; ';
      this.set.insert(file, end, `${separator}await commitSoFar();`);
    }
    this.needFunction(statement, 'commitSoFar');
  }

  /** True if another caller's rewrite has put a commit here. A helper's own commit does not count, since its undo removes that. */
  private hasSharedCommit(statement: ts.Node): boolean {
    return [statement, neighbourOf(statement, -1)].some((each) =>
      each?.getText().startsWith('await commitSoFar({ ifQuiet'),
    );
  }

  allowAwait(fn: FunctionNode | null): void {
    if (fn !== null && this.isNew(fn, 'async')) makeAsync(this.set, fn);
  }

  /** Whether a node is in a statement that `commitBefore` was given. */
  followsCommit(node: ts.Node): boolean {
    return this.wrapped.has(keyOf(statementOf(node)?.statement ?? node, 'commitSoFar'));
  }

  isWrapped(node: ts.Node, name: keyof typeof EXPORTED_BY | 'async'): boolean {
    return this.wrapped.has(keyOf(node, name));
  }

  isDeferred(node: ts.Node): boolean {
    return ts.findAncestor(node, (each) => this.wrapped.has(keyOf(each, 'afterCommit'))) !== undefined;
  }

  /** Whether a query runs in the scope's transaction. */
  isEnlisted({ root, enlistment }: QueryStep): boolean {
    return this.isDefault || enlistment !== 'needed' || this.wrapped.has(keyOf(root, 'enlist'));
  }

  needFunction(at: ts.Node, name: keyof typeof EXPORTED_BY): void {
    this.need(at, name, EXPORTED_BY[name]);
  }

  /** Imports a route: through the entry if that exports it or will do so, and otherwise from its own file. */
  needRoute(at: ts.Node, { route: { name, stem }, file }: Pick<ScopeEvent, 'route' | 'file'>): void {
    const { workspace, service } = this.code.context;
    const planned =
      file === null ? this.exported.some(({ names }) => names.includes(name)) : canExportRoute(file.content);
    this.need(at, name, `routes/${stem}`, !planned && !isExported(workspace, service, name));
  }

  /**
   * Imports a generated name into the file of `at`. A shared library gets a folder of its own. With `isDirect`, the
   * import goes to the stem's file, and not through the entry.
   */
  need(at: ts.Node, name: string, stem: string, isDirect = false): void {
    if (!this.isNew(at, `${name} from ${stem}`)) return;
    const present = importOf(this.code, at.getSourceFile(), name);
    const from = present !== null && 'file' in present && this.code.isGenerated(present.file) ? present.file : null;
    const declared = findVariable(at, name);
    const isImport =
      from !== null &&
      declared !== null &&
      ts.findAncestor(declared, ts.isBlock) === undefined &&
      !ts.findAncestor(declared, ts.isParameter);
    if (declared !== null && !isImport && !declared.parent.parent.getText().includes(`/${stem}`))
      this.verdict.refuse('name-taken', `${describe(declared.name)} hides the generated '${name}'. Rename it.`);
    // A library's folder can provide all names but the scopes, `sendAs` and the routes.
    const isForwarded =
      ![...SCOPE_NAMES, 'sendAs', 'storeAhead', 'harmless', 'skipDuplicates'].includes(name) &&
      !stem.startsWith('routes/');
    const { workspace, service } = this.code.context;
    const owner = this.ownerOf(fileOf(at), isForwarded);
    // A library with scopes of its own has two generated folders, and either one's function serves both.
    if (isForwarded && from !== null && !isInFolder(from, owner.outbox)) return;
    const used = this.used.get(owner.outbox) ?? { owner, stems: new Set() };
    this.used.set(owner.outbox, used);
    used.stems.add(stem);
    if (owner !== service) {
      // In a bundle, a library gets Nest's bus only from a service that has loaded it.
      if (stem === 'buses/nest') this.exported.push({ stem, names: [name] });
      return this.set.need(fileOf(at), name, this.specifier(at, owner, stem));
    }
    const isImportedAlready =
      from !== null &&
      (present?.exported ?? name) === name &&
      (isRuntimeFile(owner, from) || [entryFile(workspace, owner), codeFile(workspace, owner, stem)].includes(from));
    if (isImportedAlready) return;
    if (!isDirect) this.exported.push({ stem, names: [name] });
    const target = isDirect ? codeFile(workspace, owner, stem) : entryFile(workspace, owner);
    this.set.need(fileOf(at), name, generatedSpecifier(this.code.project, at.getSourceFile(), fileOf(at), target));
  }

  /** Whether the file of a node can get a function of the service, or of a library's own folder. */
  canImportInto(at: ts.Node): boolean {
    return isOwnFile(this.code, fileOf(at)) || typeof libraryAround(this.code, fileOf(at)) !== 'string';
  }

  /** Imports something of the project or of a package into the file of a node. */
  import(at: ts.Node, imported: RouteImport): void {
    const { name, exported = name } = imported;
    const file = fileOf(at);
    const { source, style } = this.set.open(file);
    const full = 'file' in imported ? specifierOf(this.code.project, file, imported.file, source) : imported.package;
    const specifier = full.replace(/\.js\.js$/, '.js');
    if (exported === name) return this.set.need(file, name, specifier);
    const render = isCommonJs(source) ? renderRequire : renderImport;
    const line = render(name, exported, quoted(style, specifier));
    const first = source.statements.find((each) => !ts.isExpressionStatement(each)) ?? source;
    this.set.insert(file, first.getStart(), `${line}${style.semicolon}${style.eol}`);
  }

  /** A library forwards to the service's `capture` and `enlist`, so the handler loads them even if it does not call them. */
  loadForLibraries(steps: readonly TraceStep[]): void {
    const { workspace, service } = this.code.context;
    const files = steps
      .filter((step) => (isQuery(step) && !this.code.isJoined) || isPublish(step))
      .map(({ node }) => fileOf(node));
    const shared = [...new Set(files)].filter((file) => !isOwnFile(this.code, file));
    if (shared.length === 0) return;
    if (sharedPoolOf(workspace, service) === null) this.load('capture');
    if (!this.code.isJoined) this.load('enlist');
    // An earlier rewrite may have edited the library, for a service that gets it in another way.
    for (const file of shared) if (workspace.read(file)?.includes('/outbox') === true) this.ownerOf(file, true);
  }

  /** Returns the generated files that the imports need and that are missing. */
  supportFiles(): readonly NewFile[] {
    const { workspace, service } = this.code.context;
    const files = [...this.used.values()].flatMap(({ owner, stems }) => {
      if (owner !== service)
        return renderLibraryFiles(
          workspace,
          owner,
          [...stems].map((stem) => `${stem}.ts`),
        );
      return renderMissingFiles(
        workspace,
        service,
        [...stems].filter((stem) => !stem.startsWith('routes/')),
      );
    });
    return [...new Map(files.map((each) => [each.file, each])).values()];
  }

  /** Adds the imports and the entry's exports, and returns all edits. Call it once, after the last edit. */
  finish(): readonly Edit[] {
    for (const body of this.listeners) trackBody(this.set, body);
    const loads = [...this.loads.keys()].map((file) => [file, this.missingLoads(file)] as const);
    for (const [file, needed] of this.set.imports) {
      if (!isCommonJs(this.set.open(file).source)) continue;
      addRequires(this.set, file, needed);
      this.set.imports.delete(file);
    }
    finishEdits(this.set);
    for (const [file, loaded] of loads) addLoads(this.set, file, loaded);
    const { workspace, service } = this.code.context;
    return [...this.set.all(), ...entryEdits(workspace, service, this.exported)];
  }

  /** Makes the service's entry export a name. A file with a scope imports the entry, and so loads all that it exports. */
  load(stem: string, name = stem): void {
    const { service } = this.code.context;
    this.used.getOrInsertComputed(service.outbox, () => ({ owner: service, stems: new Set<string>() })).stems.add(stem);
    this.exported.push({ stem, names: [name] });
  }

  /** Makes the file of a node load a file of the project. */
  loadFile(at: ts.Node, target: string): void {
    const specifier = specifierOf(this.code.project, fileOf(at), target, at.getSourceFile());
    this.loads.getOrInsertComputed(fileOf(at), () => new Set()).add(specifier.replace(/\.js\.js$/, '.js'));
  }

  private missingLoads(file: string): readonly string[] {
    const needed = this.set.imports.get(file) ?? [];
    return [...(this.loads.get(file) ?? [])].filter((specifier) => !needed.some(({ module }) => module === specifier));
  }

  /** Returns the service, or the library whose generated folder a file imports from. */
  private ownerOf(file: string, isForwarded: boolean): ServiceConfig {
    const { service } = this.code.context;
    if (isOwnFile(this.code, file)) return service;
    if (!isForwarded) {
      this.verdict.refuse(
        'shared-library',
        `The handler in '${file}' would have to import '${service.outbox}', which belongs to another package or service. Move the handler into the service, or set 'outbox' of the service in outboxify.json to a folder that both can import.`,
      );
      return service;
    }
    const library = libraryAround(this.code, file);
    if (typeof library === 'string') {
      this.verdict.refuse('shared-library', library);
      return service;
    }
    if (packageRootOf(this.code, file) !== packageRootOf(this.code, service.root))
      this.verdict.notes.add(
        note(
          'deploy',
          `Rebuild '${library.root}', and reinstall it if '${service.name}' has a copy of it. An old build would write and send outside the transaction.`,
        ),
      );
    return library;
  }

  private specifier(at: ts.Node, owner: ServiceConfig, stem: string): string {
    const language = outboxLanguage(this.code.context.workspace, owner);
    const extension = language === 'ts' ? 'ts' : 'js';
    const target = path.posix.join(owner.outbox, `${stem}.${extension}`);
    const source = at.getSourceFile();
    const specifier = specifierOf(this.code.project, fileOf(at), target, source).replace(/\.js\.js$/, '.js');
    return language === 'cjs' && isCommonJs(source) ? specifier.replace(/\.js$/, '') : specifier;
  }
}

const isOwnFile = oncePerView(({ context }, file: string) => canImportOutbox(context.workspace, context.service, file));
const packageRootOf = oncePerView(({ context }, file: string) => packageOf(context.workspace, file)?.root ?? null);
const libraryAround = oncePerView(({ context: { workspace, service, services } }, file: string) =>
  findLibrary(workspace, service, file, services),
);

/** Returns the last argument of `afterCommit` with its comma. The default mode needs none. */
function renderModeArgument(mode: SendMode, style: TextStyle): string {
  return mode === 'awaited' ? '' : `, ${quoted(style, mode)}`;
}

function renderImport(name: string, exported: string, specifier: string): string {
  if (exported === 'default') return `import ${name} from ${specifier}`;
  if (exported === '*') return `import * as ${name} from ${specifier}`;
  return `import { ${exported} as ${name} } from ${specifier}`;
}

function renderRequire(name: string, exported: string, specifier: string): string {
  if (exported === 'default' || exported === '*') return `const ${name} = require(${specifier})`;
  return `const { ${exported}: ${name} } = require(${specifier})`;
}

/** Returns the outermost parentheses that hold only this expression, perhaps with a cast, or null. */
function parenthesesAround(node: ts.Node): ts.Node | null {
  let found = ts.isParenthesizedExpression(node) ? node : null;
  for (
    let each = node.parent;
    ts.isExpression(each) && unwrap(each) === unwrap(node as ts.Expression);
    each = each.parent
  )
    if (ts.isParenthesizedExpression(each)) found = each;
  return found;
}

function keyOf(node: ts.Node, purpose: string): string {
  return `${purpose}:${fileOf(node)}:${node.getStart()}:${node.end}`;
}

/** An event of the scope: its route, and how today's code treats its publish. */
export interface ScopeEvent {
  readonly route: NewRoute;
  readonly mode: SendMode;
  /** Null if an earlier rewrite has written the route. */
  readonly file: NewFile | null;
  /** The publishes whose messages take the route. */
  readonly steps: readonly PublishStep[];
}

function neighbourOf(statement: ts.Node, offset: 1 | -1): ts.Node | undefined {
  const statements: readonly ts.Node[] = statementOf(statement)?.list.statements ?? [];
  const at = statements.indexOf(statement);
  return at < 0 ? undefined : statements[at + offset];
}
