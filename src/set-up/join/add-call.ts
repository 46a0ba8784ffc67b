import { type PoolCall } from '../../core/scope-names.js';
import { ts } from '../../core/typescript.js';
import type { EditSet } from '../../editing/edits.js';
import { refuseEdit } from '../../editing/refusal.js';
import { findLastImport } from '../../editing/requires.js';
import { findVariable } from '../../editing/scope.js';
import { indentAt, quoted } from '../../editing/style.js';
import { describe, fileOf } from '../../rewrite/typescript/reading/code/steps.js';
import type { Token } from '../../rewrite/typescript/reading/pools/pool-makers.js';
import { keyOf } from '../../rewrite/typescript/reading/values/origins.js';
import type { Site } from './sites.js';

const COMMENTS = {
  joinPool: "// OUTBOX_POOL lets queries join the outbox's transaction.",
  registerDatabase: '// OUTBOX_POOL tells the outbox which database it is in.',
};

/** Passes the pool of a site to that function. The caller imports it. */
export function addCall(edits: EditSet, site: Site, name: PoolCall): void {
  if (site.kind === 'class') return addToConstructor(edits, site.node, name);
  if (site.kind === 'injected') return addForParameter(edits, site.node, renderCall(site, name));
  if ('path' in site) return addStatement(edits, site, renderCall(site, name));
  if (site.kind === 'module') return addProvider(edits, site.node, site.token, name);
  if (site.kind === 'promise') return edits.insert(fileOf(site.node), site.node.end, `.then(${name})`);
  edits.insert(fileOf(site.node), site.node.getStart(), `${name}(`);
  edits.insert(fileOf(site.node), site.node.end, ')');
}

type NamedSite = Extract<Site, { kind: 'injected' | 'assigned' | 'imported' }>;

export function toPoolText({ node, path = '' }: NamedSite): string {
  return (ts.isParameter(node) ? node.name : node).getText() + path;
}

/** True if the pool is a part of another object, which may make it later. The runtime is then given a function. */
export function callsGetter(site: Site): boolean {
  return 'path' in site && site.path !== '';
}

function renderCall(site: NamedSite, name: PoolCall): string {
  return `${name}(${callsGetter(site) ? '() => ' : ''}${toPoolText(site)})`;
}

/** Adds the call after the statement that declares or assigns a name. At the top of a file, it also follows the imports. */
function addStatement(edits: EditSet, { kind, node }: NamedSite, call: string): void {
  const source = node.getSourceFile();
  const { text, style } = edits.open(source.fileName);
  const declared = kind === 'assigned' ? node : findVariable(node, node.getText());
  const own = ts.findAncestor(declared ?? undefined, ts.isStatement);
  const last = findLastImport(source);
  const statement = own === undefined || (own.parent === source && own.end < (last?.end ?? 0)) ? last : own;
  if (statement === undefined) refuseEdit('helper-unresolved', `the import of ${describe(node)} was not found`);
  const end = ts.getTrailingCommentRanges(text, statement.end)?.at(-1)?.end ?? statement.end;
  const gap = kind === 'assigned' && statement === own ? style.eol : style.eol.repeat(2);
  edits.insertLast(source.fileName, end, `${gap}${indentAt(text, statement.getStart())}${call}${style.semicolon}`);
}

function addForParameter(edits: EditSet, parameter: ts.ParameterDeclaration, poolCall: string): void {
  const { parent } = parameter;
  const { text, style } = edits.open(fileOf(parent));
  const indent = indentAt(text, parent.getStart());
  const start = parent.getStart() + parent.getText().slice(0, -1).trimEnd().length;
  const call = `${style.indent}${poolCall}${style.semicolon}`;
  edits.replace(fileOf(parent), { start, end: parent.end }, ['', call, '}'].join(`${style.eol}${indent}`));
}

function addToConstructor(edits: EditSet, owner: ts.ClassLikeDeclaration, name: PoolCall): void {
  const file = fileOf(owner);
  const { text, style } = edits.open(file);
  const { eol, indent, semicolon } = style;
  const body = owner.members.filter(ts.isConstructorDeclaration).find((each) => each.body !== undefined)?.body;
  if (body === undefined) {
    const outer = indentAt(text, owner.getStart());
    const given = /\.[cm]?tsx?$/.test(file) ? parametersOf(owner) : { parameters: '...args', args: '...args' };
    const lines = [
      `constructor(${given.parameters}) {`,
      `${indent}super(${given.args})${semicolon}`,
      `${indent}${name}(this)${semicolon}`,
      '}',
    ];
    const end = owner.members.length === 0 ? `${eol}${outer}` : eol;
    return edits.insert(file, owner.members.pos, lines.map((line) => `${eol}${outer}${indent}${line}`).join('') + end);
  }
  const call = body.statements.find((each) => /^super\(/.test(each.getText()));
  if (call === undefined)
    refuseEdit('helper-unresolved', `the constructor of ${describe(owner)} has no plain call of 'super'`);
  const gap = call.getText().endsWith(';') || /^\s*\n/.test(text.slice(call.end)) ? '' : ';';
  edits.insert(file, call.end, `${gap}${eol}${indentAt(text, call.getStart())}${name}(this)${semicolon}`);
}

/** Nest would try to inject a parameter, and passes none to a class that declares none. */
function parametersOf(owner: ts.ClassLikeDeclaration): { readonly parameters: string; readonly args: string } {
  const base = owner.heritageClauses?.[0]?.types[0]?.expression.getText() ?? '';
  return ts.getDecorators(owner) === undefined
    ? { parameters: `...args: ConstructorParameters<typeof ${base}>`, args: '...args' }
    : { parameters: '', args: '' };
}

/** Nest makes all providers before the application starts, so the call comes before the first request. */
function addProvider(edits: EditSet, forRoot: ts.Expression, token: Token, name: PoolCall): void {
  const file = fileOf(forRoot);
  const { text, style } = edits.open(file);
  const imports = ts.findAncestor(
    forRoot,
    (node) => ts.isPropertyAssignment(node) && /^(?:imports|providers)$/.test(keyOf(node)),
  );
  const metadata = imports?.parent;
  const fields = [`provide: ${quoted(style, 'OUTBOX_POOL')}`, `inject: [${token.text}]`, `useFactory: ${name}`];
  const provider = `{ ${fields.join(', ')} }`;
  if (token.package !== null) edits.need(file, token.text.replace(/\(.*/, ''), token.package);
  if (imports === undefined || metadata === undefined || !ts.isObjectLiteralExpression(metadata)) {
    // The `forRoot` of Nest's own packages returns a module that only imports another, so no provider is overwritten.
    if (token.package?.startsWith('@nestjs/') !== true)
      refuseEdit('helper-unresolved', `${describe(forRoot)} is not in the 'imports' of a module`);
    const [open, close] = ts.isArrowFunction(forRoot.parent) ? ['({', '})'] : ['{', '}'];
    edits.insert(file, forRoot.getStart(), `${open} ...`);
    return edits.insert(file, forRoot.end, `, providers: [${provider}] ${close}`);
  }
  const gapBefore = (node: ts.Node): string =>
    text.slice(node.pos, node.getStart()).includes('\n') ? `${style.eol}${indentAt(text, node.getStart())}` : ' ';
  const commentAt = (node: ts.Node): string => (gapBefore(node) === ' ' ? '' : `${COMMENTS[name]}${gapBefore(node)}`);
  /** Returns the provider for a line that begins at the indentation of `node`, plus `depth` levels. */
  const providerAt = (node: ts.Node, depth: number): string => {
    const margin = `${style.eol}${indentAt(text, node.getStart())}${style.indent.repeat(depth)}`;
    return `{${fields.map((field) => `${margin}${style.indent}${field}`).join(',')}${style.trailingComma}${margin}}`;
  };
  const listAt = (node: ts.Node): string => {
    const gap = gapBefore(node);
    if (gap === ' ' || `${gap}providers: [${provider}],`.length <= style.width) return `[${provider}]`;
    return `[${gap}${style.indent}${providerAt(node, 1)}${style.trailingComma}${gap}]`;
  };
  const providers = metadata.properties.find((each) => keyOf(each) === 'providers');
  const list = providers !== undefined && ts.isPropertyAssignment(providers) ? providers.initializer : undefined;
  if (providers === undefined)
    return edits.insert(file, imports.end, `,${gapBefore(imports)}${commentAt(imports)}providers: ${listAt(imports)}`);
  const last = list !== undefined && ts.isArrayLiteralExpression(list) ? list.elements.at(-1) : undefined;
  if (last !== undefined && gapBefore(last) !== ' ') {
    const gap = gapBefore(last);
    const item = `${gap}${provider},`.length > style.width ? providerAt(last, 0) : provider;
    return edits.insert(file, last.end, `,${gap}${commentAt(last)}${item}`);
  }
  if (list !== undefined && isPlainRow(list) && gapBefore(providers) !== ' ') {
    const gap = gapBefore(providers);
    if (`${gap.replace(style.eol, '')}${providers.getText()}, ${provider},`.length > style.width) {
      const inner = `${gap}${style.indent}`;
      const item = `${inner}${provider},`.length > style.width ? providerAt(providers, 1) : provider;
      const items = [...list.elements.map((each) => each.getText()), `${COMMENTS[name]}${inner}${item}`];
      const lines = `[${inner}${items.join(`,${inner}`)}${style.trailingComma}${gap}]`;
      return edits.replace(file, { start: list.getStart(), end: list.end }, lines);
    }
  }
  // A comment that is there may be a linter's directive for the next line.
  const start = ts.getLeadingCommentRanges(text, providers.pos)?.[0]?.pos ?? providers.getStart();
  edits.insert(file, start, commentAt(providers));
  if (list === undefined) return edits.insert(file, providers.end, `: [...providers, ${provider}]`);
  if (!ts.isArrayLiteralExpression(list))
    return edits.replace(file, { start: list.getStart(), end: list.end }, `[...${list.getText()}, ${provider}]`);
  if (last === undefined)
    return list.getFullText().includes('/')
      ? edits.insert(file, list.elements.pos, provider)
      : edits.replace(file, { start: list.getStart(), end: list.end }, listAt(providers));
  edits.insert(file, last.end, `, ${provider}`);
}

/** True for a list on one line that has items and no comment. */
function isPlainRow(node: ts.Node): node is ts.ArrayLiteralExpression {
  return ts.isArrayLiteralExpression(node) && node.elements.length > 0 && !/\n|\/\*/.test(node.getText());
}
