/**
 * Gives the work of a listener a function of its own, so that the listener only calls it, and that call can be stored:
 *
 *     events.on('bed.created', (bed) => handleBedCreated(bed));
 */
import type { Edit } from '../../../../core/edit.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorsOf,
  enclosingFunction,
  findIn,
  isAsync,
  isInside,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { indentAt, styleOf } from '../../../../editing/style.js';
import { isJavaScript } from '../../../engine/languages.js';
import type { Code } from '../../reading/code/code.js';
import { findInSources } from '../../reading/code/sources.js';
import { fileOf, rangeOf } from '../../reading/code/steps.js';
import { endsOf } from '../../reading/values/origins.js';

export interface ListenerSplit {
  /** The function whose call the listener makes afterwards. */
  readonly name: string;
  readonly edits: readonly Edit[];
}

const SUBSCRIBES = /\.(?:on|addListener)$/;

/** Returns null if the listener needs a variable of the function around it, or if its identity may matter. */
export function splitListener(code: Code, fn: FunctionNode, event: string): ListenerSplit | null {
  const isPlain = ({ dotDotDotToken, initializer, name }: ts.ParameterDeclaration): boolean =>
    dotDotDotToken === undefined && initializer === undefined && name.getText() !== 'this';
  if (!isAsync(fn) || fn.body === undefined || !ts.isBlock(fn.body) || !fn.parameters.every(isPlain)) return null;
  if (/\barguments\b/.test(fn.getText()) || fn.typeParameters !== undefined) return null;
  const title = event.replace(/(?:^|[^a-z\d]+)([a-z\d]?)/gi, (_, first: string) => first.toUpperCase());
  const { text } = fn.getSourceFile();
  const name = ['handle', 'forward', 'relay'].map((verb) => verb + title).find((each) => !text.includes(each));
  if (name === undefined) return null;
  if (ts.isMethodDeclaration(fn) && decoratorsOf(fn).length > 0) return splitMethod(fn, name);
  const isInline = ts.isCallExpression(fn.parent) && SUBSCRIBES.test(fn.parent.expression.getText());
  return isInline ? splitCallback(fn, fn.body, name) : callByName(code, fn);
}

function listNames({ parameters }: FunctionNode): readonly string[] {
  return parameters.map(({ name }, at) => (ts.isIdentifier(name) ? name.text : `event${at === 0 ? '' : at + 1}`));
}

/** The decorated method keeps its name, so that tests can still call it. */
function splitMethod(method: ts.MethodDeclaration, name: string): ListenerSplit | null {
  if (!decoratorsOf(method).every((each) => each.getText().startsWith('@OnEvent('))) return null;
  const [file, { text }] = [fileOf(method), method.getSourceFile()];
  const { eol, indent, semicolon } = styleOf(text, Infinity);
  const names = listNames(method);
  const typed = method.parameters.map(
    ({ type, questionToken }, at) =>
      `${names[at] ?? ''}${questionToken ? '?' : ''}${type ? `: ${type.getText()}` : ''}`,
  );
  const margin = eol + indentAt(text, method.getStart());
  const result = method.type === undefined ? '' : `: ${method.type.getText()}`;
  const lines = [
    `(${typed.join(', ')})${result} {`,
    `${indent}return this.${name}(${names.join(', ')})${semicolon}`,
    `}${eol}${margin}${isJavaScript(file) ? '' : 'private '}async ${name}`,
  ];
  return { name, edits: [{ file, start: method.name.end, end: method.name.end, text: lines.join(margin) }] };
}

/** The body becomes a method if it uses `this`, and otherwise a function of the module. */
function splitCallback(fn: FunctionNode, body: ts.Block, name: string): ListenerSplit | null {
  const isOfCaller = (each: ts.Identifier): boolean => {
    const variable = findVariable(each, each.text);
    return variable !== null && enclosingFunction(variable) !== null && !isInside(variable, fn);
  };
  const hasLocalFunctions = findIn(enclosingFunction(fn.parent)?.body ?? fn.parent, ts.isFunctionDeclaration);
  if (identifiersIn(fn).some(isOfCaller) || hasLocalFunctions !== undefined) return null;
  const usesThis = findIn(body, ({ kind }) => kind === ts.SyntaxKind.ThisKeyword) !== undefined;
  const host = usesThis ? enclosingFunction(fn.parent) : ts.findAncestor(fn, ({ parent }) => ts.isSourceFile(parent));
  const isMember = host != null && ts.isClassLike(host.parent) && !/^static\b/.test(host.getText());
  if (host == null || (usesThis && (!ts.isArrowFunction(fn) || !isMember))) return null;
  const [file, { text }] = [fileOf(fn), fn.getSourceFile()];
  const { eol } = styleOf(text, Infinity);
  const isTyped = !isJavaScript(file);
  // An emitter of Node gives its listeners `any`.
  const parameters = fn.parameters.map((each) => each.getText() + (isTyped && each.type === undefined ? ': any' : ''));
  const [inner, outer] = [fn, host].map((node) => indentAt(text, node.getStart()));
  const block = /`[^`]*\n/.test(body.getText())
    ? body.getText()
    : body.getText().replaceAll(`\n${inner ?? ''}`, `\n${outer ?? ''}`);
  const head = usesThis ? `${isTyped ? 'private ' : ''}async ${name}` : `async function ${name}`;
  const end = ts.getTrailingCommentRanges(text, host.end)?.at(-1)?.end ?? host.end;
  const names = listNames(fn).join(', ');
  const edits = [
    { ...rangeOf(fn), text: `(${names}) => ${usesThis ? 'this.' : ''}${name}(${names})` },
    { file, start: end, end, text: `${eol}${eol}${outer ?? ''}${head}(${parameters.join(', ')}) ${block}` },
  ];
  return { name, edits };
}

/** Turns `events.on('paid', notify)` or `this.notify.bind(this)` into an arrow function that calls it. */
function callByName(code: Code, fn: FunctionNode): ListenerSplit | null {
  const name = ts.getNameOfDeclaration(fn)?.getText();
  if (name === undefined || !/^\w+$/.test(name)) return null;
  const given = findInSources(code, new RegExp(`\\b${name}\\b`), ts.isCallExpression)
    .filter(({ expression }) => SUBSCRIBES.test(expression.getText()))
    .flatMap(({ arguments: [, listener] }) => listener ?? []);
  const isBound = (each: ts.Node): boolean => each.getText() === `this.${name}.bind(this)` && isInside(each, fn.parent);
  const isFree = (each: ts.Node): boolean => endsOf(code, each).includes(fn) && !/\bthis\b/.test(fn.getText());
  const [listener, other] = given.filter((each) => isBound(each) || isFree(each));
  if (listener === undefined || other !== undefined) return null;
  if (/\.(?:off|removeListener)\(/.test(listener.getSourceFile().text)) return null;
  const names = listNames(fn).join(', ');
  const callee = isBound(listener) ? `this.${name}` : listener.getText();
  return { name, edits: [{ ...rangeOf(listener), text: `(${names}) => ${callee}(${names})` }] };
}
