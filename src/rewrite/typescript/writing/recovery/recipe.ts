/**
 * Extracts the code by which a publish gets its client, so that recovery can run the same code without a request. The
 * result is called a recipe:
 *
 *     const channel = await connect();   // `before`
 *     channel.publish(…);                // `client` is `channel`
 *     await channel.close();             // `after`
 *
 * This is a backward slice from the client. `sliceOf` picks the statements of one function. If they need a parameter,
 * `climb` goes on in the caller and substitutes its arguments. Statements that connect, declare queues or close are
 * called upkeep, and are kept too.
 */
import { applyEdits } from '../../../../core/edit.js';
import { ts } from '../../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isFunctionNode,
  isInside,
  statementOf,
  unwrap,
  walk,
} from '../../../../editing/ast.js';
import { assignedNames, declaredNames, findVariable, identifiersIn } from '../../../../editing/scope.js';
import { quoted, styleOf } from '../../../../editing/style.js';
import { isInFolder, isOfTests } from '../../../../workspace/paths.js';
import { testsClientState } from '../../reading/calls/client-publish.js';
import { isLogging } from '../../reading/calls/observing-calls.js';
import { isPlainFunction } from '../../reading/calls/package-publish.js';
import type { Code } from '../../reading/code/code.js';
import {
  fileOf,
  isPublish,
  isQuery,
  isUnder,
  nodeIn,
  type TraceFrame,
  type PublishStep,
  type TraceStep,
} from '../../reading/code/steps.js';
import { hasExit } from '../../reading/code/uses.js';
import { callBusRewriter } from '../../reading/stacks/buses.js';
import { follow, injectionsOf, toPattern } from '../../reading/values/constants.js';
import { findPassedPublisher } from '../../reading/values/passed-publishers.js';
import { findErrorEmitter, renderIdleListener } from './error-listeners.js';

/** Source text that gets a client (`before`), names it (`client`), and closes it (`after`). */
export interface Recipe {
  readonly before: readonly string[];
  readonly client: string;
  readonly after: readonly string[];
  /** The function whose surroundings the text needs. */
  readonly fn: ts.Node;
  /** The source that it is made of. */
  readonly nodes: readonly ts.Node[];
}

/** A call in one function on the way to the publish, and the expressions whose values are needed there. */
interface Site {
  readonly frame: TraceFrame;
  readonly call: ts.Node;
  readonly values: readonly ts.Expression[];
}

/** The part of a recipe that comes from one function. */
interface Slice {
  /** Declarations of parameters whose value is constant, and of recovery's copy of a client. */
  readonly constants: readonly string[];
  readonly before: readonly ts.Statement[];
  readonly after: readonly ts.Statement[];
  /** The other parameters that it needs. */
  readonly parameters: readonly ts.ParameterDeclaration[];
}

/** The publish (`step`) whose recipe is wanted, and the trace (`steps`) that it belongs to. */
interface Search {
  readonly code: Code;
  readonly steps: readonly TraceStep[];
  readonly step: PublishStep;
}

const CLOSES = /^(?:close|disconnect|quit|drain|end|destroy)\w*$/;
/** Calls that may stand beside one that closes the client. */
const HARMLESS = /^(?:flush|waitFor\w+|setTimeout|catch|then)$/;

/**
 * Returns the recipe for a publish. Null if its client depends on the request, or if an earlier step connects it and is
 * not part of the recipe.
 */
export function findRecipe(code: Code, steps: readonly TraceStep[], step: PublishStep): Recipe | null {
  const client = unwrap(step.client);
  if (client.kind === ts.SyntaxKind.SuperKeyword) return null;
  const passed = findPassedPublisher(code, step);
  if (passed !== null) {
    const { fn, name } = passed;
    const member = name.text === step.method ? name.text : `${step.method}: ${name.text}`;
    return { before: [], client: `{ ${member} }`, after: [], fn, nodes: [] };
  }
  const isFunction = step.bus === callBusRewriter && isPlainFunction(step);
  const search = { code, steps, step };
  const renderClient = (text: string): string => {
    if (!isFunction) return withOptionalOwner(text, client, step.frame);
    return text === step.method ? `{ ${text} }` : `{ ${step.method}: ${text} }`;
  };
  const recipe = climb(search, { frame: step.frame, call: step.call, values: [client] }, ([text = '']) => ({
    before: [],
    client: renderClient(text),
    after: [],
  }));
  const isMissed = (each: TraceStep): boolean => connects(each) && !recipe?.nodes.some((node) => leadsTo(node, each));
  // Nest's clients connect by themselves.
  if (step.bus.needsToken !== true && steps.slice(0, steps.indexOf(step)).some(isMissed)) return null;
  return recipe;
}

/**
 * Returns the recipe for a client that the handler is passed, as in `Exports.enqueue(this.queue)`. Null unless each
 * caller passes a field with the same injected client.
 */
export function findCallersRecipe(code: Code, step: PublishStep): Recipe | null {
  const { node, frame } = follow(code, { node: step.client, frame: step.frame });
  const parameter = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (parameter === null || !ts.isParameter(parameter) || !isFunctionNode(parameter.parent)) return null;
  if (frame === null || !isInside(frame.fn, parameter.parent)) return null;
  const at = parameter.parent.parameters.indexOf(parameter);
  const isOwn = (file: string): boolean => isInFolder(file, code.context.service.root) && !isOfTests(file);
  const calls = code.callersOf(parameter.parent).filter((call) => isOwn(fileOf(call)));
  const given = calls.flatMap((call) => call.arguments[at] ?? []);
  const tokens = new Set(given.map((each) => (/^this\.\w+$/.test(each.getText()) ? tokenOf(each) : '')));
  const [first] = given;
  const fn = first === undefined ? null : enclosingFunction(first);
  if (first === undefined || fn === null || given.length < calls.length || tokens.size > 1 || tokens.has(''))
    return null;
  return { before: [], client: first.getText(), after: [], fn, nodes: [first] };
}

function tokenOf(field: ts.Expression): string {
  return injectionsOf(field)[0]?.getText() ?? '';
}

/** Turns `this.bus.channel` into `this.bus?.channel` if the function tests `this.bus`. Recovery lacks that guard. */
function withOptionalOwner(text: string, client: ts.Expression, { fn }: TraceFrame): string {
  if (!ts.isPropertyAccessExpression(client) || isThis(client.expression)) return text;
  const owner = client.expression.getText();
  const isTest = (node: ts.Node): node is ts.IfStatement =>
    ts.isIfStatement(node) &&
    node.expression
      .getText()
      .split(/[^\w$.]+/)
      .includes(owner);
  return findIn(fn, isTest) === undefined ? text : text.replace(/(?<![?!])(\.[\w$]+)$/, '?$1');
}

type Body = Pick<Recipe, 'before' | 'client' | 'after'>;

/**
 * Returns the recipe at a site, and goes up to the caller as long as it needs parameters, or an object that the request
 * makes. `build` makes the inner part of the recipe from the texts of the site's values.
 */
function climb(search: Search, site: Site, build: (values: readonly string[]) => Body): Recipe | null {
  const { frame, values } = site;
  const slice = sliceOf(search, site);
  if (slice === null) return null;
  const nodes = [...slice.before.filter((each) => findErrorEmitter(each) === null), ...values, ...slice.after];
  const compose = (render: (node: ts.Node) => string): Body => {
    const inner = build(values.map(render));
    return {
      before: [
        ...slice.constants,
        ...slice.before.map((each) => renderIdleListener(each) ?? render(each)),
        ...inner.before,
      ],
      client: inner.client,
      after: [...inner.after, ...slice.after.map(render)],
    };
  };
  const isShortLived = nodes.some(usesThis) && isMadeByRequest(search.code, frame);
  if (slice.parameters.length === 0 && !isShortLived) {
    const body = compose((node) => textOf(node));
    const enclosing = findEnclosingSite(search.step, frame, nodes);
    if (enclosing === null) return { ...body, fn: frame.fn, nodes };
    const outer = climb(search, enclosing, (texts) => ({
      ...body,
      before: [...redeclare(enclosing, texts), ...body.before],
    }));
    return outer && { ...outer, nodes: [...outer.nodes, ...nodes] };
  }
  const { parent, site: call } = frame;
  if (parent === null || frame.kind !== 'call' || call === null || !ts.isCallExpression(call)) return null;
  // The names of this function's surroundings may mean nothing at the caller.
  const isForeign = (name: ts.Identifier): boolean =>
    !isInside(findVariable(name, name.text) ?? name.getSourceFile(), frame.fn);
  if (nodes.flatMap(identifiersIn).some((name) => isForeign(name) && !meansTheSameAt(name, call))) return null;
  const callee = unwrap(call.expression);
  const receiver = nodes.some(usesThis) && ts.isPropertyAccessExpression(callee) ? [callee.expression] : [];
  const args = slice.parameters.flatMap((each) => call.arguments[frame.fn.parameters.indexOf(each)] ?? []);
  const isPlain = slice.parameters.every(({ name, dotDotDotToken }) => ts.isIdentifier(name) && !dotDotDotToken);
  if (!isPlain || args.length < slice.parameters.length || call.arguments.some(ts.isSpreadElement)) return null;
  if (nodes.some(usesThis) && receiver.length === 0) return null;
  const declared = [...slice.before.flatMap(declaredNames), ...slice.constants.map((each) => each.split(' ')[1])];
  const outer = climb(search, { frame: parent, call, values: [...args, ...receiver] }, (texts) => {
    const owner = texts[args.length]?.replace(/^super$/, 'this');
    const isRepeated = slice.before.length + slice.after.length > 0 && owner?.endsWith(')') === true;
    const names = new Map(slice.parameters.map((each, at) => [each, texts[at] ?? '']));
    if (!isRepeated) return compose((node) => substitute(node, names, owner));
    // The owner is the result of a call, which must run only once.
    const body = compose((node) => substitute(node, names, 'owner'));
    return { ...body, before: [`const owner = ${owner};`, ...body.before] };
  });
  const clashes = outer?.nodes.some((node) => identifiersIn(node).some(({ text }) => declared.includes(text)));
  if (outer === null || clashes === true) return null;
  return { ...outer, nodes: [...outer.nodes, ...nodes] };
}

/**
 * For a closure, returns the site in the caller whose variables it uses. Those exist only while a request runs that
 * caller, so the recipe has to make them too. Null if the nodes use no variable of a caller.
 */
function findEnclosingSite(step: PublishStep, inner: TraceFrame, nodes: readonly ts.Node[]): Site | null {
  const names = nodes.flatMap(identifiersIn);
  for (let frame = inner.parent; frame !== null; frame = frame.parent) {
    const { fn } = frame;
    const values = names.filter((name) => {
      const variable = findVariable(name, name.text);
      return variable !== null && isInside(variable, fn) && !isInside(variable, inner.fn);
    });
    const call = nodeIn(step, frame);
    if (values.length > 0 && call !== null) return { frame, call, values };
  }
  return null;
}

/** Declares the closure's names that the recipe has replaced with a caller's arguments. */
function redeclare({ values }: Site, texts: readonly string[]): readonly string[] {
  const replaced = values.flatMap((name, at) => {
    const { semicolon } = styleOf(name.getSourceFile().text, 80);
    return texts[at] === name.getText() ? [] : `const ${name.getText()} = ${texts[at] ?? ''}${semicolon}`;
  });
  return [...new Set(replaced)];
}

/**
 * Returns the statements of one function that the site's values need, and those that connect or close the client. Null
 * if recovery cannot safely run them.
 */
function sliceOf(search: Search, { frame, call, values }: Site): Slice | null {
  const needed = new Set(values.flatMap((value) => localsIn(value, frame)));
  const isNeeded = (name: string): boolean => [...needed].some((each) => each.name.getText() === name);
  const isSelfContained = (statement: ts.Statement): boolean =>
    !hasExit(statement) && localsIn(statement, frame).every((each) => needed.has(each));
  const { earlier, later } = statementsAround(call, frame);
  const kept = new Set<ts.Statement>();
  // Going backwards, keep each statement that declares or assigns a needed variable.
  for (const statement of earlier.toReversed()) {
    if (![...declaredNames(statement), ...assignedNames(statement)].some(isNeeded)) continue;
    // Recovery must not repeat a query or a publish, and cannot take over an early exit.
    if (hasExit(statement)) return null;
    if (stepsIn(search, frame, statement).some((each) => isQuery(each) || isPublish(each))) return null;
    kept.add(statement);
    for (const local of localsIn(statement, frame)) needed.add(local);
  }
  // Then add the upkeep before the publish that needs no other variables.
  let hasPassedGuard = false;
  for (const statement of earlier.filter((each) => !kept.has(each))) {
    const isGuard = ts.isIfStatement(statement) && testsClientState(search.code, search.step, statement.expression);
    const isSetUp = !ts.isVariableStatement(statement) && isUpkeep(search, frame, statement);
    const emitter = findErrorEmitter(statement);
    if (emitter !== null && localsIn(emitter, frame).some((each) => needed.has(each) && isMadeHere(each)))
      kept.add(statement);
    // Without its guard, a later statement may use a client that is not there.
    if (isSetUp && isSelfContained(statement) && !hasPassedGuard) kept.add(statement);
    else hasPassedGuard ||= isGuard;
  }
  // The trace of a handler may end at its publish, so the receiver of a call counts too.
  const closesClient = ({ expression }: ts.CallExpression): boolean =>
    ts.isPropertyAccessExpression(expression) &&
    CLOSES.test(expression.name.text) &&
    [...values, ...[...needed].flatMap((each) => (ts.isParameter(each) ? [] : each.name))].some(
      (each) => each.getText() === unwrap(expression.expression).getText(),
    );
  const closers = later.filter(
    (each) =>
      callsIn(each).some(closesClient) ||
      (isUpkeep(search, frame, each) && callNames(each).some((name) => CLOSES.test(name))),
  );
  // A request may be using a client that this function has not made. Nest closes its clients at shutdown.
  const shared = closers.filter((each) => !localsIn(each, frame).some(isMadeHere));
  const isOfNest = search.step.bus.needsToken === true;
  const after = closers.filter((each) => !isOfNest || !shared.includes(each));
  const copy = shared.length === 0 || isOfNest ? [] : copyClient(search, { frame, call, values }, [...kept, ...after]);
  if (copy === null) return null;
  const onlyCloses = (each: ts.Statement): boolean =>
    isSelfContained(each) && callNames(each).every((name) => CLOSES.test(name) || HARMLESS.test(name));
  if (!after.every(onlyCloses)) return null;
  // What no kept statement declares must be a parameter. A constant one is declared, and the caller supplies the rest.
  const constants = [...copy];
  const parameters: ts.ParameterDeclaration[] = [];
  for (const local of needed) {
    if ([...kept].some((statement) => isInside(local, statement))) continue;
    if (!ts.isParameter(local) || local.parent !== frame.fn || !ts.isIdentifier(local.name)) return null;
    const value = toPattern(search.code, { node: local.name, frame });
    const style = styleOf(local.getSourceFile().text, 80);
    // A `*` stands for a part that is known only at run time.
    if (value.includes('*')) parameters.push(local);
    else constants.push(`const ${local.name.text} = ${quoted(style, value)}${style.semicolon}`);
  }
  return { constants, parameters, before: earlier.filter((each) => kept.has(each)), after };
}

/**
 * True for a local variable that gets its own object, as opposed to a parameter or an alias such as `= this.client`.
 */
function isMadeHere(local: ts.Node): boolean {
  if (ts.isParameter(local)) return false;
  const { initializer } = ts.findAncestor(local, ts.isVariableDeclaration) ?? {};
  const value = initializer && unwrap(initializer);
  if (value === undefined) return true;
  if (ts.isIdentifier(value)) return value.text === 'undefined';
  return !ts.isPropertyAccessExpression(value) && !isThis(value);
}

/**
 * Returns a copy of a module's `const producer = kafka.producer()`, so that recovery closes its own client and not one
 * that requests use. Null if the client is not made like that, or if a statement may still reach the module's.
 */
function copyClient(search: Search, { frame, values }: Site, statements: readonly ts.Statement[]): string[] | null {
  const [client] = values;
  if (frame !== search.step.frame || client === undefined || !ts.isIdentifier(client)) return null;
  const variable = findVariable(client, client.text);
  if (variable === null) return null;
  if (!ts.isVariableDeclaration(variable)) return null;
  if (!ts.isSourceFile(variable.parent.parent.parent)) return null;
  const made = variable.initializer && unwrap(variable.initializer);
  if (made === undefined || (variable.parent.flags & ts.NodeFlags.Const) === 0) return null;
  const isNew =
    ts.isCallExpression(made) && /(?:\.producer|\bcreateClient|\.duplicate)$/.test(made.expression.getText());
  const isOnClient = (call: ts.CallExpression): boolean =>
    isLogging(call) || call.expression.getText().startsWith(`${client.text}.`);
  if (!isNew || !statements.flatMap((each) => callsIn(each)).every(isOnClient)) return null;
  return [`const ${client.text} = ${textOf(made)}${styleOf(made.getSourceFile().text, 80).semicolon}`];
}

/** Returns the statements that run before a call in its function, and those that follow it. */
function statementsAround(call: ts.Node, { fn }: TraceFrame): { earlier: ts.Statement[]; later: ts.Statement[] } {
  const [earlier, later]: [ts.Statement[], ts.Statement[]] = [[], []];
  for (
    let place = statementOf(call);
    place !== null && isInside(place.list, fn);
    place = statementOf(place.list.parent)
  ) {
    const { statement, list } = place;
    const at = list.statements.indexOf(statement);
    const cleanUp = ts.isTryStatement(statement) ? (statement.finallyBlock?.statements ?? []) : [];
    earlier.unshift(...list.statements.slice(0, at));
    later.push(...cleanUp.filter((each) => !isInside(call, each)), ...list.statements.slice(at + 1));
  }
  return { earlier, later };
}

/** Returns the variables of the frame's function that a node uses and does not declare. */
function localsIn(node: ts.Node, { fn }: TraceFrame): NonNullable<ReturnType<typeof findVariable>>[] {
  return identifiersIn(node)
    .flatMap((name) => findVariable(name, name.text) ?? [])
    .filter((variable) => isInside(variable, fn) && !isInside(variable, node));
}

function stepsIn({ steps }: Search, frame: TraceFrame, node: ts.Node): readonly TraceStep[] {
  return steps.filter((each) => isUnder(each, { frame, node }));
}

/**
 * Whether a statement connects, declares or closes, and neither queries nor publishes. A tracer does not enter a
 * timer's callback.
 */
function isUpkeep(search: Search, frame: TraceFrame, statement: ts.Statement): boolean {
  const inner = stepsIn(search, frame, statement);
  const isOfBroker = (each: TraceStep): boolean =>
    each.kind === 'external' && (each.role === 'broker' || connects(each));
  const isLateClose = /^setTimeout\([^]*\.(?:close|disconnect)\(/.test(statement.getText());
  return isLateClose || (inner.some(isOfBroker) && !inner.some((each) => isQuery(each) || isPublish(each)));
}

/**
 * Whether a step connects a client. A function such as `ensureConnected` counts even if the tracer has not given it the
 * role `broker`.
 */
function connects(step: TraceStep): boolean {
  if (step.kind !== 'external') return false;
  const { role, node, parts = [node] } = step;
  const isNamedSo = /connect|channel|init|ready|set_?up/i.test(node.getText().replace(/\([^]*/, ''));
  return (role === 'broker' || isNamedSo) && parts.some((part) => /\.connect\(/.test(part.getText()));
}

function callNames(node: ts.Node): readonly string[] {
  return callsIn(node)
    .filter((call) => !isLogging(call))
    .map(({ expression }) => expression.getText().replace(/^[^]*\./, ''));
}

/** True if `node` contains a step, or one of the calls that lead to it. */
function leadsTo(node: ts.Node, { node: stepNode, frame }: TraceStep): boolean {
  const isAt = (each: ts.Node): boolean => fileOf(each) === fileOf(node) && isInside(each, node);
  for (let each: TraceFrame | null = frame; each !== null; each = each.parent)
    if (each.site && isAt(each.site)) return true;
  return isAt(stepNode);
}

export function usesThis(node: ts.Node): boolean {
  return findIn(node, isThis) !== undefined;
}

function isThis({ kind }: ts.Node): boolean {
  return kind === ts.SyntaxKind.ThisKeyword || kind === ts.SyntaxKind.SuperKeyword;
}

/**
 * True for `new Publisher(bus).publish(…)` and `Bus.getInstance().publish(…)`: that object may not exist after a
 * restart.
 */
function isMadeByRequest(code: Code, { parent, site, kind }: TraceFrame): boolean {
  const callee = site !== null && ts.isCallExpression(site) && kind === 'call' ? unwrap(site.expression) : null;
  if (parent === null || callee === null || !ts.isPropertyAccessExpression(callee)) return false;
  if (isThis(callee.expression)) return isMadeByRequest(code, parent);
  const { node } = follow(code, { node: callee.expression, frame: parent });
  const made = ts.isAwaitExpression(node) ? node.expression : node;
  const isOnTheWay = (frame: TraceFrame | null): boolean =>
    frame !== null && (enclosingFunction(made) === frame.fn || isOnTheWay(frame.parent));
  return ts.isCallOrNewExpression(made) && isOnTheWay(parent);
}

function meansTheSameAt(name: ts.Identifier, other: ts.Node): boolean {
  return fileOf(name) === fileOf(other) && findVariable(name, name.text) === findVariable(other, name.text);
}

/** Returns a node's text with its later lines moved to the left, as if it began a line. */
function textOf(node: ts.Node, text = node.getText()): string {
  const indent = /[ \t]*(?=\S.*$|$)/.exec(
    node
      .getSourceFile()
      .text.slice(0, node.getStart())
      .replace(/^[^]*\n/, ''),
  );
  return text.replaceAll('\r\n', '\n').replaceAll(`\n${indent?.[0] ?? ''}`, '\n');
}

/** Puts the caller's expressions in the places of parameters and of `this`. */
function substitute(root: ts.Node, names: ReadonlyMap<ts.Node, string>, owner: string | undefined): string {
  const edits: { file: string; start: number; end: number; text: string }[] = [];
  const replace = (node: ts.Node, text: string): void =>
    void edits.push({ file: '', start: node.getStart() - root.getStart(), end: node.end - root.getStart(), text });
  const asOperand = (text: string, { parent }: ts.Node): string => {
    if (parent === root.parent) return text;
    // An `await`, an operator or an `as` needs parentheses.
    if (!/^(?:await |[^([]*\s[^\w\s])|\bas\b/.test(text)) return text;
    return `(${text})`;
  };
  for (const name of identifiersIn(root)) {
    const text = names.get(findVariable(name, name.text) ?? name);
    if (text === undefined) continue;
    if (ts.isShorthandPropertyAssignment(name.parent)) replace(name, `${name.text}: ${text}`);
    else replace(name, asOperand(text, name));
  }
  const visit = (node: ts.Node): void => {
    if (!isThis(node) || owner === undefined || owner === 'this') return;
    const { parent } = node;
    const isMember = node !== root && ts.isPropertyAccessExpression(parent);
    if (isMember && mayBeHiddenByType(parent) && !owner.startsWith('new '))
      replace(parent, `Reflect.get(${owner}, '${parent.name.text}')`);
    // TypeScript lets brackets reach a private member.
    else if (isMember && !isPublic(parent)) replace(parent, `${asOperand(owner, node)}['${parent.name.text}']`);
    else replace(node, asOperand(owner, node));
  };
  visit(root);
  walk(root, visit);
  return textOf(root, applyEdits(root.getText(), edits));
}

/** The caller may know the object only by an interface, which lacks a field that is read here. */
function mayBeHiddenByType(member: ts.PropertyAccessExpression): boolean {
  const { parent } = member;
  const isCalled = ts.isCallExpression(parent) && parent.expression === member;
  const isLeftOperand = ts.isBinaryExpression(parent) && parent.left === member;
  const isRead = !isCalled && !isLeftOperand;
  const clauses = ts.findAncestor(member, ts.isClassLike)?.heritageClauses ?? [];
  return isRead && clauses.some(({ token }) => token === ts.SyntaxKind.ImplementsKeyword);
}

function isPublic(member: ts.PropertyAccessExpression): boolean {
  if (!/\.[cm]?tsx?$/.test(fileOf(member))) return true;
  const declared = (ts.findAncestor(member, ts.isClassLike)?.members ?? [])
    .flatMap((each): readonly ts.NamedDeclaration[] => (ts.isConstructorDeclaration(each) ? each.parameters : [each]))
    .find(({ name }) => name?.getText() === member.name.text);
  return (
    declared !== undefined &&
    (ts.getCombinedModifierFlags(declared) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0
  );
}
