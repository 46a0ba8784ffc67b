/** Gives a function below the handler an optional last parameter, so that its other callers need no change. */
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, findIn, unwrap, type FunctionNode } from '../../../editing/ast.js';
import type { EditSet } from '../../../editing/edits.js';
import { findOverride } from '../../../editing/overrides.js';
import { assignedNames, findVariable } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';
import { findInSources, importsOf } from '../reading/code/sources.js';
import { describe, fileOf, type TraceFrame } from '../reading/code/steps.js';
import { calleeFunctions } from '../reading/values/origins.js';
import type { PlanState } from '../rules/plan-state.js';
import { checkArgumentTests } from './project-tests.js';
import { findWrapper } from './wrappers.js';

/** Returns the call that runs a frame's function, and refuses unless it can take a further argument. */
export function readPlainCall(state: PlanState, { site, fn, kind }: TraceFrame): ts.CallExpression {
  const { code } = state;
  const isPlain =
    kind === 'call' && site !== null && ts.isCallExpression(site) && !site.arguments.some(ts.isSpreadElement);
  if (!isPlain || calleeFunctions(code, site).length !== 1 || /\.(?:call|apply)$/.test(site.expression.getText()))
    refuse(
      'helper-not-plain',
      `${describe(site ?? fn)} is not a direct call of one function, so it cannot pass a transaction.`,
    );
  const [decorator] = decoratorsOf(fn);
  if (decorator !== undefined) refuse('helper-decorated', `${describe(decorator)} would run inside the transaction.`);
  checkNotWrapped(site, findWrapper(code, site, fn));
  checkArgumentTests(state, fileOf(site), /[\w$]*$/.exec(site.expression.getText())?.[0] ?? '');
  return site;
}

/** Refuses a call that may reach its function through a wrapper. */
export function checkNotWrapped(call: ts.Node, wrapper: ts.Node | null): void {
  if (wrapper !== null)
    refuse(
      'helper-not-plain',
      `${describe(wrapper)} may wrap ${describe(call)}, and drop the transaction that it is given.`,
    );
}

function findParameter({ fn }: TraceFrame, value: ts.Expression): ts.ParameterDeclaration | null {
  const name = unwrap(value);
  const variable = ts.isIdentifier(name) && !assignedNames(fn).has(name.text) ? findVariable(name, name.text) : null;
  return fn.parameters.find((each) => each === variable && each.dotDotDotToken === undefined) ?? null;
}

/** If an expression is a parameter, returns what the frame's call passes for it. Otherwise null. */
export function findGivenArgument(frame: TraceFrame, value: ts.Expression): ts.Expression | null {
  const { site, fn, kind } = frame;
  const parameter = findParameter(frame, value);
  if (parameter === null || kind !== 'call' || site === null || !ts.isCallExpression(site)) return null;
  return site.arguments[fn.parameters.indexOf(parameter)] ?? null;
}

/** Returns the parameter that an expression names, if the handler's call leaves it out. Other functions may pass it on. */
export function findOmittedParameter(frame: TraceFrame, value: ts.Expression): ts.ParameterDeclaration | null {
  const given = findGivenArgument(frame, value);
  const isOmitted =
    given === null || (frame.parent?.parent != null && findOmittedParameter(frame.parent, given) !== null);
  return isOmitted ? findParameter(frame, value) : null;
}

/** Refuses if some caller may fill a new last parameter, or if another declaration has the function's signature. */
export function checkNewParameter(code: Code, fn: FunctionNode): void {
  const holder = fn.name === undefined ? fn.parent : fn;
  const named = ts.isBinaryExpression(holder) ? holder.left : ts.getNameOfDeclaration(holder as ts.Declaration);
  const name = /[\w$]*$/.exec(named?.getText() ?? '')?.[0] ?? '';
  const takesAny =
    fn.parameters.some(({ dotDotDotToken }) => dotDotDotToken !== undefined) ||
    findIn(fn, (node) => ts.isIdentifier(node) && node.text === 'arguments') !== undefined;
  const hasType = (ts.isVariableDeclaration(holder) || ts.isPropertyDeclaration(holder)) && holder.type !== undefined;
  if (name === '' || takesAny || hasType)
    refuse('helper-not-plain', `${describe(named ?? fn)} cannot take another parameter.`);
  const override = ts.isMethodDeclaration(fn) ? findOverride(code.context.workspace, fileOf(fn), fn) : null;
  if (override !== null) refuse('helper-not-plain', `${describe(override.node)} overrides '${name}'.`);
  const mentions = findInSources(code, new RegExp(name.replaceAll('$', '\\$')), ts.isIdentifier).filter(
    ({ text }) => text === name,
  );
  const signature = mentions.find(({ parent }) => declaresSignature(parent, fn));
  if (signature !== undefined) refuse('helper-not-plain', `${describe(signature.parent)} declares the same function.`);
  const fillsIt = (call: ts.CallExpression): boolean =>
    call.arguments.length > fn.parameters.length || call.arguments.some(ts.isSpreadElement);
  const passing =
    mentions.find((each) => mayName(code, each, fn) && isPassedAsValue(each))?.parent ??
    code.callersOf(fn).find(fillsIt);
  if (passing !== undefined)
    refuse('helper-referenced', `'${name}' is also used in ${describe(passing)}, which may fill a further parameter.`);
}

/** True for an overload, and for the member of an interface or a base class that the function's class names. */
function declaresSignature(node: ts.Node, fn: FunctionNode): boolean {
  const isMember = ts.isMethodSignature(node) || ts.isPropertySignature(node) || ts.isMethodDeclaration(node);
  if (node === fn || (!isMember && !ts.isFunctionDeclaration(node))) return false;
  if (node.parent === fn.parent) return true;
  const owner = ts.isTypeLiteralNode(node.parent) ? node.parent.parent : node.parent;
  const base = ts.getNameOfDeclaration(owner as ts.Declaration)?.getText();
  const clauses = ts.findAncestor(fn, ts.isClassLike)?.heritageClauses;
  return (
    isMember && clauses?.some(({ types }) => types.some(({ expression }) => expression.getText() === base)) === true
  );
}

/** A method is named as a property, and a function in its own file or in one that imports it. */
function mayName({ project }: Code, name: ts.Identifier, fn: FunctionNode): boolean {
  const { fileName: file, text } = name.getSourceFile();
  if (ts.isPropertyAccessExpression(name.parent) && name.parent.name === name) return true;
  return (
    !ts.isMethodDeclaration(fn) && (file === fileOf(fn) || importsOf(project, { file, text }).includes(fileOf(fn)))
  );
}

function isPassedAsValue(name: ts.Identifier): boolean {
  const value = ts.isPropertyAccessExpression(name.parent) && name.parent.name === name ? name.parent : name;
  const { parent } = value;
  const variable = value === name ? findVariable(name, name.text) : null;
  if (variable !== null && ts.isParameter(variable)) return false;
  if (ts.isPropertyAccessExpression(parent)) return /^(?:bind|call|apply)$/.test(parent.name.text);
  return ts.isCallOrNewExpression(parent) && parent.expression !== value;
}

export function addParameter(edits: EditSet, fn: FunctionNode, text: string): void {
  const [only] = fn.parameters;
  const isBare = only !== undefined && !fn.getChildren().some(({ kind }) => kind === ts.SyntaxKind.OpenParenToken);
  if (isBare) edits.insert(fileOf(fn), only.getStart(), '(');
  append(edits, fn, fn.parameters, isBare ? `${text})` : text);
}

/** Passes `text` as the argument number `at`, after an `undefined` for each that the call leaves out. */
export function addArgument(edits: EditSet, call: ts.CallExpression, at: number, text: string): void {
  append(edits, call, call.arguments, `${'undefined, '.repeat(at - call.arguments.length)}${text}`);
}

function append(edits: EditSet, owner: ts.Node, list: ts.NodeArray<ts.Node>, text: string): void {
  const last = list.at(-1);
  if (last === undefined) return edits.insert(fileOf(owner), list.pos, text);
  const ownLine = /\r?\n[ \t]*$/.exec(last.getFullText().slice(0, last.getLeadingTriviaWidth()))?.[0];
  edits.insert(fileOf(owner), last.end, `,${ownLine ?? ' '}${text}`);
}
