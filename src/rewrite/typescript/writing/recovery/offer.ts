/**
 * Writes the call by which a service lends its broker client to recovery, which resends events that were stored and not
 * sent:
 *
 *     constructor(private channel: Channel) {
 *       recoverWith('amqp', (send) => send(this.channel));
 *     }
 *
 * That call is an offer, and the code in its callback that gets the client is the recipe (see recipe.ts). After a
 * restart the offer has to run before any request does, so it goes into a module, a factory or a constructor: its home.
 * `findHome` chooses that place, and `writeOffers` makes the edits.
 */
import { ts } from '../../../../core/typescript.js';
import { callsIn, decoratorsOf, enclosingFunction, isFunctionNode, isInside } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { findVariable, freeName, identifiersIn } from '../../../../editing/scope.js';
import { indentAt, quoted, type TextStyle } from '../../../../editing/style.js';
import type { Code } from '../../reading/code/code.js';
import { findEventOf } from '../../reading/code/event-syntax.js';
import { findInSources, oncePerService } from '../../reading/code/sources.js';
import { fileOf, levelsOf, type Level } from '../../reading/code/steps.js';
import { isOfferedElsewhere } from './injected-offers.js';
import { usesThis, type Recipe } from './recipe.js';

/** What recovery needs of the edits of a rewrite. */
export interface RecoveryEdits {
  readonly set: EditSet;
  isNew(node: ts.Node, purpose: string): boolean;
  needFunction(at: ts.Node, name: 'recoverWith'): void;
  canImportInto(at: ts.Node): boolean;
}

type Statements = ts.SourceFile | ts.Block;

/**
 * Where the call of `recoverWith` goes: into the instances of a class, a list of statements, or a static field.
 * `self` takes the place of `this`, for a static method or one of an object literal.
 */
export type Home =
  | ts.ClassLikeDeclaration
  | { readonly list: Statements; readonly self: string | null }
  /** A class whose static members only its own code can read. */
  | { readonly statics: ts.ClassLikeDeclaration; readonly self: string | null };

function containerOf(home: Home): ts.Node {
  if ('list' in home) return home.list;
  return 'statics' in home ? home.statics : home;
}

/**
 * Returns a place from which all names in a recipe can be reached. Null if there is none, as for a `this` that has no
 * name outside its method.
 */
export function findHome({ fn, nodes, before, client, after }: Recipe): Home | null {
  const text = [...before, client, ...after].join('\n');
  const localNodes = nodes.filter((node) => fileOf(node) === fileOf(fn) && isInside(node, fn));
  // A `#private` member of another function's class cannot be reached from here.
  if (/\.#|\['#/.test(text) && localNodes.length < nodes.length) return null;
  const method = localNodes.some(usesThis) ? ts.findAncestor(fn, bindsThis) : undefined;
  const owner = method?.parent;
  if (localNodes.some(usesThis) && (method === undefined || owner === undefined)) return null;
  const isStatic = method !== undefined && (ts.getCombinedModifierFlags(method) & ts.ModifierFlags.Static) !== 0;
  if (owner !== undefined && ts.isClassLike(owner) && !isStatic) return owner;
  const object = owner !== undefined && ts.isPropertyAssignment(owner) ? owner.parent : owner;
  const self = object === undefined ? null : nameOf(object);
  const inClass = ts.findAncestor(fn, ts.isClassLike);
  const hasPrivateStatics =
    inClass !== undefined && /\b(?:private|protected) static\b|\bstatic #/.test(inClass.getText());
  if (owner !== undefined && self === null) return null;
  if (hasPrivateStatics && (isStatic || text.includes(`${nameOf(inClass)}.`))) {
    // Each subclass may have a client of its own.
    const isInherited = isStatic && /\bprotected static\b/.test(inClass.getText()) && isAbstract(inClass);
    const isMember = inClass.members.some((each) => each === fn || each === fn.parent);
    if (!isMember || isInherited) return null;
    return { statics: inClass, self };
  }
  const declarations = localNodes
    .flatMap(identifiersIn)
    .flatMap((name) => findVariable(name, name.text) ?? [])
    .filter((variable) => !isInside(variable, fn));
  // The innermost list of statements that declares something that the recipe uses, or else the file.
  const declaresUsedName = (node: ts.Node): boolean =>
    ts.isSourceFile(node) ||
    (ts.isBlock(node) &&
      (node.statements.some((each) => ts.isFunctionDeclaration(each) && text.includes(`${each.name?.text}(`)) ||
        declarations.some((each) => isInside(each, node) || each.parent === node.parent)));
  const list = ts.findAncestor(owner ?? fn.parent, declaresUsedName) as Statements;
  const isVisible = declarations.every((each) => findVariable(list, each.name.getText()) === each);
  if (!isVisible) return null;
  return { list, self };
}

function isAbstract(owner: ts.ClassLikeDeclaration): boolean {
  return (ts.getCombinedModifierFlags(owner) & ts.ModifierFlags.Abstract) !== 0;
}

function bindsThis(node: ts.Node): node is ts.Declaration {
  return (isFunctionNode(node) && !ts.isArrowFunction(node)) || ts.isPropertyDeclaration(node);
}

/** Returns the expression that can replace `this` outside a class or an object literal, or null if it has no name. */
function nameOf(owner: ts.Node): string | null {
  if (ts.isClassDeclaration(owner)) return owner.name?.text ?? null;
  if (!ts.isObjectLiteralExpression(owner)) return null;
  const { parent } = owner;
  if (ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name)) return parent.name.text;
  if (!ts.isBinaryExpression(parent)) return null;
  if (parent.left.getText() !== 'module.exports') return null;
  return 'module.exports';
}

/**
 * True if the home is a class that may have no instance until a request comes: the source constructs it only in
 * `getInstance`, or in functions with a parameter such as `request` or `job`.
 */
export function mayBeMadeLate(code: Code, home: Home): home is ts.ClassLikeDeclaration {
  if ('self' in home || home.name === undefined || decoratorsOf(home).length > 0) return false;
  const makers = findMakers(code, home.name.text);
  const isOfRequest = (fn: (typeof makers)[number]): boolean =>
    fn?.name?.getText() === 'getInstance' ||
    fn?.parameters.some(({ name: each }) => /^_?(?:req|request|ctx|event|job)$/.test(each.getText())) === true;
  return makers.length > 0 && makers.every(isOfRequest);
}

/** Returns the function around each `new` of a class. */
const findMakers = oncePerService((code, name: string) =>
  findInSources(code, new RegExp(`new ${name.replaceAll('$', '\\$')}\\b`), ts.isNewExpression)
    .filter(({ expression }) => expression.getText() === name)
    .map(enclosingFunction),
);

/** True if the home is in a function on the way to a publish. A restarted process would reach it only by publishing. */
export function runsInRequest(home: Home, publish: Level): boolean {
  return levelsOf(publish).some(({ frame: { fn } }) => {
    // The publisher of a patch by hand is traced without its handler.
    const event = ts.isCallExpression(fn.parent) ? findEventOf(fn.parent, 'store') : null;
    return isInside(containerOf(home), (event && enclosingFunction(event)) ?? fn);
  });
}

export interface Offer {
  readonly code: Code;
  readonly edits: RecoveryEdits;
  /** The client's name. */
  readonly name: string;
  readonly recipe: Recipe;
  readonly home: Home;
}

/**
 * Adds each call, unless an earlier rewrite has. Those of one class are one edit, which may have to add a constructor.
 */
export function writeOffers(offers: readonly Offer[]): void {
  const byPlace = new Map<unknown, { readonly first: Offer; readonly calls: string[] }>();
  for (const offer of offers) {
    const { code, edits, name, recipe, home } = offer;
    const container = containerOf(home);
    const self = 'self' in home ? home.self : null;
    const call = renderCall(name, recipe, self, edits.set.open(fileOf(container)).style);
    const withoutFormatting = (source: string): string => source.replace(/[\s,;'"()]/g, '');
    // An existing offer that first waits for the same client also serves a publisher that does not wait.
    const coversOffer = (other: string): boolean =>
      recipe.before.length + recipe.after.length === 0 &&
      !/\b(?:const|let|var)\b/.test(other) &&
      withoutFormatting(other).startsWith(withoutFormatting(`recoverWith(${name}async`)) &&
      withoutFormatting(other).includes(withoutFormatting(`await send(${recipe.client})`));
    const isThere = callsIn(container).some(
      (each) =>
        each.expression.getText() === 'recoverWith' &&
        (withoutFormatting(each.getText()) === withoutFormatting(call) || coversOffer(each.getText())),
    );
    if (!('self' in home) && isOfferedElsewhere(code, home, call)) continue;
    if (isThere || !edits.isNew(container, call)) continue;
    const key = 'statics' in home ? home.statics.members : home;
    const place = byPlace.get(key) ?? { first: offer, calls: [] };
    byPlace.set(key, place);
    place.calls.push(call);
  }
  for (const { first, calls } of byPlace.values()) insertCalls(first, calls);
}

/**
 * Inserts the calls at their home: among statements, in a static field, or at the end of a constructor. A class without
 * a constructor gets one, or a field if it is a TypeScript subclass.
 */
function insertCalls({ edits, recipe, home }: Offer, calls: readonly string[]): void {
  const file = fileOf(containerOf(home));
  const { text, style } = edits.set.open(file);
  const indented = (indent: string, lines: string): string =>
    lines.replace(/\n(?=.)/g, `\n${indent}`).replaceAll('\n', style.eol);
  const statement = calls.map((call) => `${call}${style.semicolon}`).join('\n');
  const insertBefore = (node: ts.Node, lines: string): void => {
    const start = ts
      .getLeadingCommentRanges(text, node.pos)
      ?.find(({ pos }) => /\n[ \t]*$/.test(text.slice(0, pos)))?.pos;
    const indent = indentAt(text, node.getStart());
    edits.set.insert(file, start ?? node.getStart(), `${indented(indent, `${lines}\n\n`)}${indent}`);
  };
  const append = (node: ts.Node, gap: string): void => {
    const end = ts.getTrailingCommentRanges(text, node.end)?.at(-1)?.end ?? node.end;
    edits.set.insert(file, end, indented(indentAt(text, node.getStart()), `${gap}${statement}`));
  };
  edits.needFunction(recipe.fn, 'recoverWith');
  if ('list' in home) {
    const { statements } = home.list;
    const recipeStatement = statements.find((each) => isInside(recipe.fn, each)) ?? recipe.fn;
    if (ts.isSourceFile(home.list)) return append(recipeStatement, '\n\n');
    const earlierReturn = statements.find((each) => ts.isReturnStatement(each) && each.pos < recipeStatement.pos);
    return insertBefore(earlierReturn ?? recipeStatement, statement);
  }
  const isTyped = /\.[cm]?tsx?$/.test(file);
  const firstMethod = ({ members }: ts.ClassLikeDeclaration): ts.Node =>
    members.find((each) => !ts.isPropertyDeclaration(each) || isInside(recipe.fn, each)) ?? recipe.fn;
  const addField = (owner: ts.ClassLikeDeclaration, modifiers: string): void => {
    const taken = new Set(owner.members.map((each) => each.name?.getText() ?? ''));
    const field = freeName([`recoveryOf${owner.name?.text ?? 'Class'}`], taken);
    const value = calls.length === 1 ? statement : `[${calls.join(', ')}]${style.semicolon}`;
    insertBefore(firstMethod(owner), `${modifiers} ${field} = ${value}`);
  };
  const staticModifiers = isTyped ? 'protected static readonly' : 'static';
  if ('statics' in home) return addField(home.statics, staticModifiers);
  const body = home.members.filter(ts.isConstructorDeclaration).find((each) => each.body !== undefined)?.body;
  const last = body?.statements.at(-1);
  if (last !== undefined) {
    if (ts.isReturnStatement(last)) return insertBefore(last, statement);
    return append(last, '\n');
  }
  const inside = (lines: string): string => `\n${lines}`.replaceAll('\n', `\n${style.indent}`);
  if (body !== undefined) {
    const indent = indentAt(text, body.parent.getStart());
    const start = body.getStart() + text.slice(body.getStart(), body.end - 1).trimEnd().length;
    return edits.set.replace(file, { start, end: body.end }, indented(indent, `${inside(statement)}\n}`));
  }
  const isDerived = home.heritageClauses?.some(({ token }) => token === ts.SyntaxKind.ExtendsKeyword) === true;
  // A constructor would hide the parameters of the base class from dependency injection.
  if (isDerived && isTyped) return addField(home, 'protected readonly');
  const lines = isDerived ? `super(...args)${style.semicolon}\n${statement}` : statement;
  const parameters = isDerived ? '...args' : '';
  insertBefore(firstMethod(home), `constructor(${parameters}) {${inside(lines)}\n}`);
}

/** Returns the text of `recoverWith(name, callback)`. `self` replaces `this` in it, unless it is null. */
function renderCall(name: string, { before, client, after }: Recipe, self: string | null, style: TextStyle): string {
  const words = new Set([...before, client, ...after].join(' ').match(/(?<![.\w$])[\w$]+/g));
  const send = freeName(['send', 'resend'], words);
  const lines = [...before, `await ${send}(${client})${style.semicolon}`, ...after].join('\n');
  const isShort = before.length + after.length === 0 && !/\bawait\b/.test(client);
  const body = `\n${lines}`.replace(/\n(?=.)/g, `\n${style.indent}`);
  const open = isShort ? `(${send}) => ${send}(${client})` : `async (${send}) => {${body}\n}`;
  const callback = self === null ? open : open.replace(/\bthis\b/g, self);
  return `recoverWith(${quoted(style, name)}, ${callback})`;
}
