// Decides whether a function does anything but build a message and pass it to `capture`.
import type { Analysis } from '../analysis/analysis.js';
import type { FunctionRef, ResolvedCall } from '../core/finding.js';
import type { Place } from '../core/place.js';
import { ts } from '../core/typescript.js';
import {
  callsIn,
  findFunction,
  findIn,
  isAssignment,
  isInside,
  lineOf,
  unwrap,
  walk,
  type FunctionNode,
} from '../editing/ast.js';
import { findVariable } from '../editing/scope.js';

/** Code that is not known to be free of effects. */
export interface OtherEffect extends Place {
  readonly text: string;
}

/** What a function does, together with those that it calls. */
export interface Conduct {
  readonly effect: OtherEffect | null;
  /** The fields of `this` that it reads: a broker's client or a logger, for which an empty object can stand in, or any other. */
  readonly fields: Map<string, 'client' | 'logger' | 'other'>;
  /** The fields of which it only calls methods of the project, such as `this.jobs.start()`. */
  readonly delegates: readonly Delegate[];
}

export interface Delegate {
  readonly field: string;
  readonly name: string;
  readonly callee: FunctionRef;
}

interface Reading {
  readonly fields: Conduct['fields'];
  readonly delegates: Delegate[];
  readonly skipped: readonly ts.Node[];
}

type Invocation = ts.CallExpression | ts.NewExpression;

const pureGlobal =
  /^(?:String|Number|Boolean|BigInt|Date|Map|Set|URL|URLSearchParams|parse(?:Int|Float)|isNaN|(?:en|de)codeURI(?:Component)?|structuredClone|(?:JSON|Math|Date|Number|Array|Buffer|Promise)\.\w+|Object\.(?:keys|values|entries|fromEntries))$/;
const pureMethod =
  /^(?:to(?:String|ISOString|JSON|Fixed|(?:Lower|Upper)Case)|getTime|trim\w*|pad(?:Start|End)|(?:starts|ends)With|substring|slice|split|join|concat|includes|indexOf|map|flatMap|flat|filter|forEach|reduce|some|every|then|catch|finally)$/;
export const purePackage =
  /^(?:node:)?(?:crypto|path|uuid|nanoid|ulid|moment|dayjs|luxon|date-fns|rxjs|@nestjs\/config)$/;
const logCall = /(?:^|\.)(?:console|_?log(?:ger)?)\??\.(?:log|trace|debug|verbose|info|warn|error)$/i;
const runtimeHelper = /^(?:sendAs|waitFor|callBus|storedCall|storeAhead|harmless|outsideScope)$/;
/** These only wait for a connection that the client opens by itself. */
const readiness = /^(?:waitUntilReady|isReady)$/;

export function calledName({ expression }: Invocation): string {
  const callee = unwrap(expression);
  return ts.isPropertyAccessExpression(callee) ? callee.name.text : ts.isIdentifier(callee) ? callee.text : '';
}

/** The bus tells the runtime's function from a namesake, such as that of a payment. */
export function isCapture(node: ts.Node): node is ts.CallExpression {
  if (!ts.isCallExpression(node) || !/^capture(?:Call)?$/.test(node.expression.getText())) return false;
  return /^\w+Bus\b/.test(node.arguments[0]?.getText() ?? '');
}

export function nodeOf(analysis: Analysis, { file, span }: FunctionRef): FunctionNode | null {
  const source = analysis.sourceFile(file);
  return source === null ? null : findFunction(source, span);
}

/** Whatever is not on a list here counts as an effect, a query that only reads too. `skipped` is code of `start` that will not run. */
export function readConduct(analysis: Analysis, start: FunctionRef, skipped: readonly ts.Node[] = []): Conduct {
  const fields: Conduct['fields'] = new Map();
  const delegates: Delegate[] = [];
  const functions = [start];
  // The loop also visits the functions that it adds.
  for (const each of functions) {
    const own = each.className === start.className ? { fields, delegates } : { fields: new Map(), delegates: [] };
    const { effect, callees } = readFunction(analysis, each, { ...own, skipped: each === start ? skipped : [] });
    if (effect !== null) return { effect, fields, delegates: [] };
    for (const callee of callees)
      if (!functions.some(({ file, span }) => file === callee.file && span.start === callee.span.start))
        functions.push(callee);
  }
  const whole = delegates.filter(({ field }) => !fields.has(field));
  for (const { field } of delegates) fields.set(field, 'other');
  return { effect: null, fields, delegates: whole };
}

/** Returns the clients that a function makes or fetches in the argument of `capture`. */
export function findMadeClients(fn: FunctionNode): readonly ts.Expression[] {
  const isInvocation = (node: ts.Node): boolean => ts.isCallExpression(node) || ts.isNewExpression(node);
  return callsIn(fn)
    .filter((call) => isCapture(call) && calledName(call) === 'capture')
    .flatMap((call) => call.arguments[1] ?? [])
    .filter((client) => isInvocation(client) || findIn(client, isInvocation) !== undefined);
}

function readFunction(
  analysis: Analysis,
  ref: FunctionRef,
  { fields, delegates, skipped }: Reading,
): { readonly effect: OtherEffect | null; readonly callees: readonly FunctionRef[] } {
  const fn = nodeOf(analysis, ref);
  if (fn === null) return { effect: { file: ref.file, line: ref.line, text: ref.name }, callees: [] };
  const calls = analysis.callsIn(ref.span);
  const callees: FunctionRef[] = [];
  const effects: ts.Node[] = [];
  const isHarmless = (node: Invocation): boolean => {
    const call = calls.find(({ span }) => span.end === node.end && span.start === node.getStart());
    const receiver = receiverOf(node);
    const text = node.expression.getText();
    if (isCapture(node) || isCapture(receiver ?? unwrap(node.expression)) || runtimeHelper.test(text)) return true;
    if (logCall.test(text) && !Object.values(call?.effects ?? {}).includes(true)) return true;
    if (ts.isNewExpression(node) && call?.callee.kind !== 'external' && makesValue(analysis, text)) return true;
    if (call?.callee.kind !== 'project') return isPure(node, call?.callee, fn);
    callees.push(...call.callee.functions);
    return call.callee.functions.length > 0;
  };
  const visit = (node: ts.Node): boolean => {
    // A method's decorator may do anything around it.
    if (ts.isDecorator(node) && node.parent === fn) effects.push(node);
    if (
      ts.isDecorator(node) ||
      isSendBlock(node) ||
      skipped.some(({ pos, end }) => pos === node.pos && end === node.end)
    )
      return false;
    if (ts.isPropertyAccessExpression(node) && isThis(node.expression)) {
      const delegate = findDelegate(node, calls);
      if (delegate === null) noteField(node, fields);
      else delegates.push(delegate);
    }
    const isInvocation = ts.isCallExpression(node) || ts.isNewExpression(node);
    if (isInvocation ? !isHarmless(node) : ts.isTaggedTemplateExpression(node) || changesOthers(node, fn))
      effects.push(node);
    return true;
  };
  walk(fn, visit);
  const [first] = effects;
  return {
    effect: first === undefined ? null : { file: ref.file, line: lineOf(first), text: describe(first) },
    callees,
  };
}

/** True if the project has classes of this name, such as an event, and constructing one only fills its fields. */
function makesValue(analysis: Analysis, name: string): boolean {
  const classes = [...analysis.facts.values()]
    .filter((facts) => facts.classes.some((each) => each.name === name))
    .flatMap(({ file }) => analysis.sourceFile(file)?.statements.filter(ts.isClassDeclaration) ?? [])
    .filter((each) => each.name?.text === name);
  const hasEffect = (node: ts.Node): boolean => {
    if (ts.isCallExpression(node) || ts.isNewExpression(node))
      return !ts.isDecorator(node.parent) && !pureGlobal.test(node.expression.getText());
    return isAssignment(node) && !/^this\.[\w#$]+ *=/.test(node.getText());
  };
  const isPlain = ({ heritageClauses, members }: ts.ClassDeclaration): boolean =>
    heritageClauses?.some(({ token }) => token === ts.SyntaxKind.ExtendsKeyword) !== true &&
    members.every((member) => ts.isMethodDeclaration(member) || findIn(member, hasEffect) === undefined);
  return classes.length > 0 && classes.every(isPlain);
}

/** For a call of the language or of a package. */
function isPure(node: Invocation, callee: ResolvedCall['callee'] | undefined, fn: FunctionNode): boolean {
  const [name, receiver] = [calledName(node), receiverOf(node)];
  if (node.arguments?.some((each) => isPassedFunction(node, each)) === true) return false;
  if (pureGlobal.test(node.expression.getText()) || readiness.test(name)) return true;
  if (ts.isNewExpression(node) && /(?:Error|Exception)$/.test(name)) return true;
  if (callee?.kind === 'external' && callee.module !== '') return purePackage.test(callee.module);
  if (receiver === null) return false;
  if (/^(?:push|unshift|sort)$/.test(name)) return isOwnValue(receiver, fn);
  // A field may be a service, whose `join` is not that of an array.
  const isField = ts.isPropertyAccessExpression(receiver) && isThis(receiver.expression);
  return pureMethod.test(name) && (!isField || (callee?.kind === 'unknown' && callee.isOfLanguage === true));
}

function isThis(node: ts.Node): boolean {
  return node.kind === ts.SyntaxKind.ThisKeyword;
}

function receiverOf({ expression }: Invocation): ts.Expression | null {
  return ts.isPropertyAccessExpression(expression) ? unwrap(expression.expression) : null;
}

/** In `items.map(save)`, the call of `save` is not written out, so nothing tells what it does. */
function isPassedFunction(call: Invocation, argument: ts.Expression): boolean {
  const takesFunction = /^(?:map|flatMap|filter|forEach|reduce|some|every|then|catch|finally)$/.test(calledName(call));
  const isNamed = ts.isIdentifier(argument) || ts.isPropertyAccessExpression(argument);
  return takesFunction && isNamed && !pureGlobal.test(argument.getText());
}

/** The callback of `captureCall` is the send, which is dropped. */
export function isSendBlock(node: ts.Node): boolean {
  return isCapture(node.parent) && node.parent.arguments[2] === node;
}

function changesOthers(node: ts.Node, fn: FunctionNode): boolean {
  if (!isAssignment(node)) return false;
  const target = node.forEachChild((child) => child);
  if (target === undefined) return true;
  if (ts.isIdentifier(target)) return !isInside(findVariable(target, target.text) ?? node.getSourceFile(), fn);
  const isMember = ts.isPropertyAccessExpression(target) || ts.isElementAccessExpression(target);
  return !isMember || !isOwnValue(target.expression, fn);
}

/** True for a variable of the function that starts as an object or array literal. */
function isOwnValue(node: ts.Expression, fn: FunctionNode): boolean {
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (variable === null || !ts.isVariableDeclaration(variable) || !isInside(variable, fn)) return false;
  const value = variable.initializer && unwrap(variable.initializer);
  return value !== undefined && (ts.isObjectLiteralExpression(value) || ts.isArrayLiteralExpression(value));
}

function findDelegate(field: ts.PropertyAccessExpression, calls: readonly ResolvedCall[]): Delegate | null {
  const call = field.parent.parent;
  if (!ts.isCallExpression(call) || receiverOf(call) !== field || logCall.test(call.expression.getText())) return null;
  const resolved = calls.find(({ span }) => span.end === call.end && span.start === call.getStart())?.callee;
  const [callee, other] = resolved?.kind === 'project' ? resolved.functions : [];
  return callee === undefined || other !== undefined
    ? null
    : { field: field.name.text, name: calledName(call), callee };
}

function noteField(node: ts.PropertyAccessExpression, fields: Conduct['fields']): void {
  if (fields.get(node.name.text) !== 'other') fields.set(node.name.text, findRole(node));
}

/** Returns what an expression is to the code around it. */
export function findRole(node: ts.Node): 'client' | 'logger' | 'other' {
  const { parent } = node;
  const isReceiver = ts.isPropertyAccessExpression(parent) && parent.expression === node;
  const isValue = ts.isPropertyAssignment(parent) && parent.initializer === node;
  const isClient =
    (isCapture(parent) && calledName(parent) === 'capture' && parent.arguments[1] === node) ||
    (isValue && parent.name.getText() === 'client' && isCapture(parent.parent.parent)) ||
    (isReceiver && readiness.test(parent.name.text));
  return isClient ? 'client' : isReceiver && logCall.test(parent.getText()) ? 'logger' : 'other';
}

function describe(node: ts.Node): string {
  const text = ts.isCallExpression(node) ? `${node.expression.getText()}(…)` : node.getText();
  const line = text.replace(/\s+/g, ' ');
  return line.length <= 60 ? line : `${line.slice(0, 59)}…`;
}
