/**
 * Checks that a legacy publish, and the helpers that it goes through, do nothing but publish. Outbox-only removes the
 * call, and any other effect would be lost with it.
 */
import type { Finding } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import {
  enclosingFunction,
  findFunction,
  findIn,
  isAssignment,
  isInside,
  spanOf,
  walk,
} from '../../../../editing/ast.js';
import type { Declared } from '../../../../editing/project.js';
import { findVariable } from '../../../../editing/scope.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { isLogging } from '../../reading/calls/observing-calls.js';
import { describe } from '../../reading/code/steps.js';
import { guardPlainPublisher, isEncoding, publishersOf } from './publishers.js';

/** The state of one search for side effects, which this file calls work. */
interface Search {
  readonly context: CodemodContext;
  /** Packages whose calls belong to publishing: connecting, waiting for the confirmation. */
  readonly modules: ReadonlySet<string>;
  /** The call that leads on to the publish. Null in a function that is not on the path to it. */
  readonly next: ts.CallExpression | null;
  readonly seen: Set<string>;
}

/** The names of the fields in which a publisher keeps its connection. */
const OF_CONNECTION = /(?:conn(?:ect(?:ion|ed|ing))?|chan(?:nel)?|\bch|client|producer|ready)(?:Promise|Wrapper)?$/i;
/**
 * Calls of a client that serve only the publish. An `ack` is not one, nor is declaring a queue, which the relay does
 * not do.
 */
const OF_PUBLISHING = /^(?:connect|create(?:Confirm)?Channel|producer|waitFor\w+|on|once)$/;
const CONNECTS = /^(?:connect|create(?:Confirm)?Channel)$/;
/** Calls whose callbacks are searched where they stand. */
const PASSES_ON = /\.(?:then|catch|finally)$|^(?:capture|captureCall|noteSend|afterCommit|waitFor)$/;
const SETTLES = /^(?:Promise\.)?(?:resolve|reject)$/;

/**
 * Refuses if a legacy publish, its arguments or its helpers have another side effect. With a null `call`, only the
 * helpers are checked.
 */
export function guardNoOtherWork(finding: Finding, call: ts.CallExpression | null, context: CodemodContext): void {
  const { span } = finding.publish;
  const modules = new Set(
    context.analysis
      .callsIn(span)
      .flatMap(({ callee, effects }) => (callee.kind === 'external' && effects.publish ? callee.module : [])),
  );
  const guard = (code: Declared<ts.Node>, next: ts.CallExpression): void => {
    const work = workIn(code, { context, modules, next, seen: new Set() });
    if (work === undefined) return;
    refuse(
      'publisher-does-more',
      `${describe(call ?? next)} does more than to publish (${describe(work.node)}), and that would go away with it. Move that into a statement of '${finding.handler.name}', or to where the service starts; or remove the call by hand.`,
    );
  };
  if (call !== null) guard({ file: finding.handler.file, node: call }, call);
  for (const publisher of publishersOf(finding, context)) {
    guardPlainPublisher(publisher, context);
    guard({ file: publisher.file, node: publisher.fn }, publisher.next);
  }
}

/**
 * Returns the first side effect of some code or of what it calls. Logging and `catch` clauses are skipped: they go with
 * the publish.
 */
function workIn({ file, node: root }: Declared<ts.Node>, search: Search): Declared<ts.Node> | undefined {
  let found: Declared<ts.Node> | undefined;
  walk(root, (node) => {
    if (found !== undefined || ts.isCatchClause(node) || (ts.isCallExpression(node) && isLogging(node))) return false;
    if (isAssignment(node) && isOfState(node, root) && !keepsConnection({ file, node }, root, search))
      found = { file, node };
    else if (ts.isCallExpression(node) && !(search.next !== null && isInside(search.next, node)))
      found = workOfCall({ file, node }, search);
    return true;
  });
  return found;
}

/** Whether an assignment sets something that outlives the function and is not named like a connection. */
function isOfState(assignment: ts.Node, fn: ts.Node): boolean {
  const target = assignment.forEachChild((child) => child) ?? assignment;
  const variable = ts.isIdentifier(target) ? findVariable(target, target.text) : null;
  return !(variable !== null && isInside(variable, fn)) && !OF_CONNECTION.test(target.getText());
}

/**
 * Whether an assignment is part of connecting on first use: it keeps or forgets the connection, or sets a flag beside
 * it.
 */
function keepsConnection({ file, node }: Declared<ts.Node>, fn: ts.Node, search: Search): boolean {
  if (!ts.isBinaryExpression(node)) return false;
  const isFlag = /^(?:true|false|null|undefined)$/.test(node.right.getText());
  if (isFlag && search.next === null && connects({ file, node: fn }, search, new Set())) return true;
  const isOpening = (other: ts.Node): boolean =>
    ts.isBinaryExpression(other) &&
    isAssignment(other) &&
    other.left.getText() === node.left.getText() &&
    !(search.next !== null && isInside(search.next, other)) &&
    connects({ file, node: other.right }, search, new Set());
  return findIn(node.getSourceFile(), isOpening) !== undefined;
}

/** Whether code opens a connection or channel of the publish's client, itself or in what it calls. */
function connects({ file, node }: Declared<ts.Node>, search: Search, seen: Set<string>): boolean {
  const { analysis } = search.context;
  return analysis.callsIn(spanOf(file, node)).some(({ callee }) => {
    if (callee.kind === 'external') return search.modules.has(callee.module) && CONNECTS.test(callee.member ?? '');
    if (callee.kind !== 'project') return false;
    return callee.functions.some(({ span }) => {
      const key = `${span.file}:${span.start}`;
      const source = seen.has(key) ? null : analysis.sourceFile(span.file);
      const fn = source === null ? null : findFunction(source, span);
      return fn !== null && connects({ file: span.file, node: fn }, search, seen.add(key));
    });
  });
}

/** Returns the call, or a node in its callees, that does more than publish. Undefined if there is none. */
function workOfCall(call: Declared<ts.CallExpression>, search: Search): Declared<ts.Node> | undefined {
  const { file, node } = call;
  const {
    context: { analysis },
    modules,
    seen,
  } = search;
  const { callee, effects } =
    analysis.callsIn(spanOf(file, node)).find(({ span }) => span.end === node.end && span.start === node.getStart()) ??
    {};
  if (PASSES_ON.test(node.expression.getText()) && node.arguments.every(isInPlace(node))) return undefined;
  if (effects?.write === true || effects?.publish === true) return call;
  if (callee?.kind === 'external') {
    if (callee.module === 'rxjs') return undefined;
    const servesPublish = modules.has(callee.module) && (OF_PUBLISHING.test(callee.member ?? '') || closesOwn(node));
    if (servesPublish) return undefined;
  }
  if (callee?.kind !== 'project') {
    const isHarmless = isEncoding(node) || SETTLES.test(node.expression.getText()) || isForItsValue(node, search);
    return isHarmless ? undefined : call;
  }
  for (const { span } of callee.functions) {
    if (seen.has(`${span.file}:${span.start}`)) continue;
    seen.add(`${span.file}:${span.start}`);
    const source = analysis.sourceFile(span.file);
    const fn = source === null ? null : findFunction(source, span);
    const work = fn === null ? call : workIn({ file: span.file, node: fn }, { ...search, next: null });
    if (work !== undefined) return work;
  }
  return undefined;
}

/**
 * Returns a test for the arguments that can be searched where they stand. A callback that is passed by name is not
 * searched, so only a wrapper such as `capture(…)` may take names.
 */
function isInPlace({ expression }: ts.CallExpression): (argument: ts.Expression) => boolean {
  return (argument) => ts.isIdentifier(expression) || ts.isFunctionLike(argument);
}

/**
 * Whether a call closes a local connection:
 * `const channel = await connection.createChannel(); …; await channel.close();`
 */
function closesOwn(call: ts.CallExpression): boolean {
  const name = /^(\w+)\??\.(?:close|disconnect)$/.exec(call.expression.getText())?.[1];
  const variable = name === undefined ? null : findVariable(call, name);
  return variable !== null && ts.isVariableDeclaration(variable) && enclosingFunction(variable) !== null;
}

/**
 * Whether a call appears to be made only for its result: `const queue = config.get('QUEUE')`,
 * `{ timestamp: Date.now() }`.
 */
function isForItsValue({ parent }: ts.CallExpression, { next }: Search): boolean {
  return (
    parent === next ||
    ts.isVariableDeclaration(parent) ||
    ts.isPropertyAssignment(parent) ||
    ts.isTemplateSpan(parent) ||
    ts.isPropertyAccessExpression(parent)
  );
}
