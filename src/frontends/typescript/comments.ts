import { ts } from '../../core/typescript.js';
import type { FileFacts, ImportFact, TypeFact } from '../../ir/facts.js';
import { importsOf } from './modules.js';
import { OTHER, toType, typeFact, typeOfProperties } from './types.js';

type Declared = ts.ParameterDeclaration | ts.PropertyDeclaration | ts.VariableDeclaration | ts.FunctionLikeDeclaration;
type Alias = FileFacts['aliases'][number];

/**
 * The type of a declaration, or of what a function gives; in JavaScript, what the comment before it says: `@param {Bus} bus`. A parameter without one
 * has that of its place in the type of the whole function.
 */
export function declaredType(node: Declared): TypeFact | null {
  const own =
    isJavaScript(node) && node.type === undefined
      ? typeFact(ts.isFunctionLike(node) ? ts.getJSDocReturnType(node) : ts.getJSDocType(node))
      : typeFact(node.type);
  if (own !== null || !ts.isParameter(node) || node.dotDotDotToken !== undefined) return own;
  const whole = typeOfFunction(node.parent);
  return whole === null
    ? null
    : { kind: 'parameter', name: String(node.parent.parameters.indexOf(node)), args: [whole] };
}

/** What a function is declared as: `const place: Handler = async (order) => …`, also where a call is given it, `= caught(async (order) => …)`; in JavaScript, `@type {Handler}`. */
function typeOfFunction(node: ts.SignatureDeclaration): TypeFact | null {
  const member = typeOfMember(node);
  if (member !== null) return member;
  if (!ts.isArrowFunction(node) && !ts.isFunctionExpression(node) && !ts.isFunctionDeclaration(node)) return null;
  const commented = isJavaScript(node) ? ts.getJSDocType(node) : undefined;
  const value = ts.isCallExpression(node.parent) && node.parent.arguments[0] === node ? node.parent : node;
  const { parent } = value;
  const outer = commented === undefined ? functionGiving(value) : null;
  if (outer !== null) return ofFunction(declaredType(outer));
  const isTyped =
    ts.isVariableDeclaration(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isSatisfiesExpression(parent) ||
    ts.isAsExpression(parent);
  const type = typeFact(
    commented ?? (isTyped ? (parent.type ?? (isJavaScript(value) ? ts.getJSDocType(value) : undefined)) : undefined),
  );
  return ofFunction(type);
}

function ofFunction(type: TypeFact | null): TypeFact | null {
  return type?.kind === 'reference' || type?.kind === 'function' ? type : null;
}

/** The function that gives this one: `const attach = (bus): RequestHandler => (request, response, next) => {…}`. */
function functionGiving(node: ts.Node): ts.FunctionLikeDeclaration | null {
  const { parent } = node;
  if (ts.isArrowFunction(parent)) return parent.body === node ? parent : null;
  const around = ts.isReturnStatement(parent) ? ts.findAncestor(parent, ts.isFunctionLike) : undefined;
  return around !== undefined && 'body' in around ? around : null;
}

/** `{ async fetch(request, env) {…} } satisfies ExportedHandler<Env>`: that of this member. */
function typeOfMember(node: ts.SignatureDeclaration): TypeFact | null {
  const property = ts.isMethodDeclaration(node)
    ? node
    : ts.isPropertyAssignment(node.parent) && node.parent.initializer === node
      ? node.parent
      : null;
  if (property === null || !ts.isObjectLiteralExpression(property.parent) || !ts.isIdentifier(property.name))
    return null;
  const { parent } = property.parent;
  const type =
    ts.isVariableDeclaration(parent) || ts.isSatisfiesExpression(parent) || ts.isAsExpression(parent)
      ? typeFact(parent.type)
      : null;
  return type?.kind === 'reference' ? { kind: 'member', name: property.name.text, args: [type] } : null;
}

function isJavaScript({ flags }: ts.Node): boolean {
  return (flags & ts.NodeFlags.JavaScriptFile) !== 0;
}

/** `@typedef {import('./bus').Bus} Bus`, `@callback Handler` in the comments of a file that stand before its statements, and behind them. */
export function typesInComments(source: ts.SourceFile): readonly Alias[] {
  if (!isJavaScript(source)) return [];
  return tagsOf(source).flatMap((tag): Alias[] => {
    if (ts.isJSDocCallbackTag(tag) && tag.name !== undefined)
      return [{ name: tag.name.getText(source), type: typeOfCallback(tag.typeExpression) }];
    if (!ts.isJSDocTypedefTag(tag) || tag.name === undefined || tag.typeExpression === undefined) return [];
    return [
      {
        name: tag.name.getText(source),
        type: ts.isJSDocTypeExpression(tag.typeExpression)
          ? toType(tag.typeExpression.type)
          : typeOfProperties(tag.typeExpression),
      },
    ];
  });
}

/** `@import { Bus } from './bus'` in the comments of a file: types that the others name. */
export function importsInComments(source: ts.SourceFile): readonly ImportFact[] {
  return isJavaScript(source) ? tagsOf(source).flatMap((tag) => (ts.isJSDocImportTag(tag) ? importsOf(tag) : [])) : [];
}

function tagsOf(source: ts.SourceFile): readonly ts.JSDocTag[] {
  return [...source.statements, source.endOfFileToken].flatMap(commentsBefore).flatMap(({ tags }) => [...(tags ?? [])]);
}

/** All of them: the compiler itself gives only the last one. */
function commentsBefore(node: ts.Node): readonly ts.JSDoc[] {
  return (node as ts.Node & { readonly jsDoc?: readonly ts.JSDoc[] }).jsDoc ?? [];
}

function typeOfCallback({ parameters }: ts.JSDocSignature): TypeFact {
  return {
    kind: 'function',
    name: '',
    args: [
      OTHER,
      ...parameters.map((tag) =>
        ts.isJSDocParameterTag(tag) && tag.typeExpression !== undefined ? toType(tag.typeExpression.type) : OTHER,
      ),
    ],
  };
}
