/**
 * Finds out whether a service connects to several brokers of one kind:
 *
 *   new Queue('mail', { connection: { host: 'redis-a' } });
 *   new Queue('video', { connection: { host: 'redis-b' } });
 *
 * The relay has one usual connection for each transport, and would send to the wrong broker. So a route then names a
 * connection of its own. No code is run: an address is compared by the source text of its host, port and the like, with
 * variables and parameters followed to their values.
 */
import { ts } from '../../../../core/typescript.js';
import {
  enclosingFunction,
  findPropertyValue,
  isAssignment,
  isFunctionNode,
  listReturned,
} from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findCodeFile } from '../../../../outbox-code/common/language.js';
import { connectionVariable } from '../../../../outbox-code/node/connections.js';
import { connectionQuestion } from '../../../engine/questions/messages.js';
import { questionId } from '../../../engine/verdict.js';
import type { Code } from '../../reading/code/code.js';
import { methodOf } from '../../reading/code/method-name.js';
import { findInSources, oncePerService } from '../../reading/code/sources.js';
import { describe, fileOf, type PublishStep } from '../../reading/code/steps.js';
import { findAssignmentTarget } from '../../reading/pools/pool-instances.js';
import { constructionsOf, runsPerElement } from '../../reading/pools/pools.js';
import type { PlanState } from '../../rules/plan-state.js';
import { connectionMakers, type ConnectionMaker } from '../../reading/stacks/connections.js';
import { ANY_STRING, injectionsOf, isFixedPattern, toPattern } from '../../reading/values/constants.js';
import {
  bare,
  calleeFunctions,
  endsOf,
  keyOf,
  packageExportOf,
  propertiesOf,
  valuesOf,
} from '../../reading/values/origins.js';

/** Returns the connection that the route of a publish has to name, or undefined for the relay's usual one. */
export function askForConnection(
  { code, verdict }: PlanState,
  { bus, call }: PublishStep,
  client: ts.Expression,
): string | undefined {
  const [one, other] = findConnections(code, bus.transport);
  // With a single address, the usual connection is the right one.
  if (one === undefined || other === undefined) return undefined;
  const name = nameConnection(code, client);
  const { workspace, service } = code.context;
  // Without a relay the answer changes nothing yet, and 'outboxify relay' names the variable.
  const hasRelay = findCodeFile(workspace, service, 'relay/publishers') !== null;
  const variable = connectionVariable(name, bus.transport);
  const assumption = `The service has several connections for ${bus.transport}, so a relay (an optional process that sends stored events) gets one of its own for ${describe(call)}. 'outboxify relay --write' adds it, and the relay then does not start without its address in ${variable}.`;
  const answer = verdict.assume(
    {
      id: questionId('connection', code.context.service.name, bus.transport, name),
      ...connectionQuestion({
        transport: bus.transport,
        one: describe(one),
        other: describe(other),
        call: describe(call),
        name,
        variable,
        consequence: describeWrongConnection(bus.transport),
      }),
    },
    'own',
    hasRelay ? assumption : null,
  );
  if (answer !== 'own') return undefined;
  return name;
}

function describeWrongConnection(transport: string): string {
  if (/^(?:bull|redis)/.test(transport))
    return "the relay's copies fail, or, with Cluster or Sentinel, are lost on the wrong server";
  return "the relay's copies go to the wrong broker, and can be marked as sent although no subscriber gets them";
}

/**
 * Names a client after its injected queue, or the class and field that hold it, as in `mail-service-queue`. All of its
 * publishes then share one answer.
 */
function nameConnection(code: Code, client: ts.Expression): string {
  const queue = injectionsOf(client).find(({ expression }) => expression.getText() === 'InjectQueue')?.arguments[0];
  const [value = client] = valuesOf(code, client);
  const holder = findAssignmentTarget(value) ?? client;
  const owner =
    ts.findAncestor(holder, ts.isClassLike)?.name?.text ??
    fileOf(holder)
      .replace(/(?:\/index)?\.\w+$/, '')
      .split('/')
      .at(-1);
  const injected = queue === undefined ? ANY_STRING : toPattern(code, { node: queue, frame: null });
  const place = `${owner ?? ''} ${holder.getText().replace(/^(?:this|module|exports|\.)+\./, '')}`;
  const text = isFixedPattern(injected) ? injected : place;
  const words = text
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .match(/[a-z\d]+/g);
  return (words ?? ['client']).slice(0, 8).join('-');
}

/** Returns one place for each different address to which the service connects a transport's clients. */
export const findConnections = oncePerService((code, transport: string): readonly ts.Node[] => {
  const found = connectionMakers
    .filter(({ transports }) => transports.includes(transport))
    .flatMap((maker) =>
      findInSources(code, maker.module, ts.isCallOrNewExpression).flatMap((call) =>
        connectedBy(code, maker, call).map((address) => [address, call] as const),
      ),
    );
  const calls = found.map(([, call]) => call);
  return [...new Map(found.filter(([, call]) => !calls.some((other) => isClusterFor(code, call, other)))).values()];
});

/**
 * True if a Redis cluster and another client are alternatives, as in `useCluster ? new Cluster(…) : new Redis(…)` in
 * code that runs once at start-up. They count as one connection.
 */
function isClusterFor(code: Code, cluster: ts.CallExpression | ts.NewExpression, other: ts.Node): boolean {
  const fn = enclosingFunction(cluster);
  const isCluster = (node: ts.Node): boolean =>
    ts.isCallOrNewExpression(node) && node.expression.getText().endsWith('Cluster');
  if (!isCluster(cluster)) return false;
  if (isCluster(other)) return false;
  if (enclosingFunction(other) !== fn) return false;
  if (runsPerElement(cluster)) return false;
  // Where a new client goes: to the function's result, a conditional expression, or a variable.
  const targetOf = ({ parent }: ts.Node): unknown => {
    if (ts.isReturnStatement(parent)) return fn;
    if (ts.isConditionalExpression(parent)) return parent;
    const name = ts.isBinaryExpression(parent) && isAssignment(parent) ? parent.left : null;
    if (name === null || !ts.isIdentifier(name)) return null;
    return findVariable(name, name.text);
  };
  if (targetOf(cluster) === null || targetOf(cluster) !== targetOf(other)) return false;
  const [caller, second] = fn === null ? [cluster] : code.callersOf(fn);
  return caller !== undefined && second === undefined && enclosingFunction(caller) === null && !runsPerElement(caller);
}

/**
 * Returns the addresses to which a call connects. Empty if it does not call `maker`, a library's function that makes a
 * connection.
 */
function connectedBy(
  code: Code,
  maker: ConnectionMaker,
  call: ts.CallExpression | ts.NewExpression,
): readonly string[] {
  const made = packageExportOf(code, call.expression);
  if (made === null || !maker.module.test(`'${made.module}'`) || !maker.name.test(made.name)) return [];
  const given = (call.arguments ?? [])
    .slice(maker.from ?? 0)
    .filter((each) => maker.isModule !== true || !(ts.isStringLiteralLike(each) || hasNoAddress(code, each, 0)));
  const addresses = combine(given.map((each) => addressesOf(code, each, 0))).map((parts) =>
    [...new Set(parts)].sort().join(' '),
  );
  // Without an address, a queue of a Nest module takes that of the root module.
  return addresses.filter((address) => address !== '' || maker.isModule !== true);
}

/** True for options, or a list of them, that are known to name no server, however they are put together. */
function hasNoAddress(code: Code, given: ts.Node, depth: number): boolean {
  if (depth > MAX_DEPTH) return false;
  const node = bare(given);
  const holds = (each: ts.Node): boolean => hasNoAddress(code, each, depth + 1);
  if (ts.isArrayLiteralExpression(node)) return node.elements.every(holds);
  if (ts.isObjectLiteralExpression(node))
    return node.properties.every((option) => {
      if (ts.isSpreadAssignment(option)) return holds(option.expression);
      if (keyOf(option) === 'useFactory') return holds(valueOfOption(option));
      return !CONTAINERS.test(keyOf(option)) && !PARTS.test(keyOf(option));
    });
  const sources = findOptionSources(code, node);
  return sources.length > 0 && sources.every(holds);
}

/** Returns the expressions from which a node takes its options. Empty if they are not known. */
function findOptionSources(code: Code, node: ts.Node): readonly ts.Node[] {
  if (ts.isSpreadElement(node)) return [node.expression];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (isFunctionNode(node)) return listReturned(node);
  if (!ts.isCallExpression(node)) return findMappedList(node) ?? valuesOf(code, node);
  const { expression: callee, arguments: args } = node;
  if (!ts.isPropertyAccessExpression(callee)) return findCallResults(code, node);
  if (/^(?:map|flatMap)$/.test(callee.name.text)) return args;
  if (callee.name.text === 'filter') return [callee.expression];
  if (callee.name.text === 'concat') return [callee.expression, ...args];
  if (callee.getText() !== 'Object.values') return findCallResults(code, node);
  const objects = args.flatMap((each) => endsOf(code, each));
  return objects.every(ts.isObjectLiteralExpression)
    ? objects.flatMap((each) => each.properties.map(valueOfOption))
    : [];
}

/** Returns `queues` for `queue` in `queues.map((queue) => …)`. */
function findMappedList(node: ts.Node): readonly [ts.Node] | null {
  const parameter = findDeclaration(node);
  if (parameter === null || !ts.isParameter(parameter)) return null;
  const call = parameter.parent.parent;
  if (!ts.isCallExpression(call) || methodOf(call) !== 'map') return null;
  return ts.isPropertyAccessExpression(call.expression) ? [call.expression.expression] : null;
}

/** The parts of an address, as source text. */
type Address = readonly string[];

const MAX_DEPTH = 10;
const MAX_ADDRESSES = 4;
/** Options whose value is a whole address, or holds one. */
const CONTAINERS =
  /^(?:connection|redis|socket|kafkaJS|url|uri|useFactory|createClient|brokers|servers|bootstrap\.servers|metadata\.broker\.list)$/;
/** Options that are one part of an address. */
const PARTS = /^(?:host|hostname|port|db|database|path|vhost|sentinels|rootNodes|region|endpoint|projectId)$/;

/** Returns the addresses that an argument can stand for: several if it is a parameter. Options that change no address are left out. */
function addressesOf(code: Code, given: ts.Node, depth: number): readonly Address[] {
  const node = bare(given);
  const ofAll = (nodes: readonly ts.Node[]): readonly Address[] =>
    combine(nodes.map((each) => addressesOf(code, each, depth + 1)));
  const written = ts.isStringLiteralLike(node) ? node.text : node.getText();
  const text = written.replace(/\s|\bthis\.|!|<\w+>/g, '');
  if (depth > MAX_DEPTH) return [[text]];
  if (ts.isObjectLiteralExpression(node))
    return combine(node.properties.map((each) => addressesOfOption(code, each, depth + 1)));
  if (ts.isArrayLiteralExpression(node)) return ofAll(node.elements);
  if (ts.isSpreadElement(node)) return ofAll([node.expression]);
  if (ts.isTemplateExpression(node)) {
    const fixed = [node.head, ...node.templateSpans.map(({ literal }) => literal)].map((each) => each.text).join('*');
    return ofAll(node.templateSpans.map(({ expression }) => expression)).map((parts) => [fixed, ...parts]);
  }
  if (ts.isBinaryExpression(node)) {
    // The right side of `??` and `||` is a fallback for development.
    if (/^(?:\?\?|\|\|)$/.test(node.operatorToken.getText())) return ofAll([node.left]);
    return ofAll([node.left, node.right]);
  }
  if (isFunctionNode(node)) return ofAll(listReturned(node));
  if (ts.isCallOrNewExpression(node)) {
    const { expression: callee, arguments: all = [] } = node;
    const isMethod = ts.isCallExpression(node) && ts.isPropertyAccessExpression(callee);
    if (isMethod && /^(?:duplicate|split)$/.test(methodOf(node)))
      return ofAll([callee.expression, ...all.filter(ts.isObjectLiteralExpression)]);
    // `names.map((name) => ({ name }))` is a list of options.
    const mapped =
      isMethod && methodOf(node) === 'map' ? all.map(bare).filter(isFunctionNode).flatMap(listReturned) : [];
    if (mapped.length > 0 && mapped.map(bare).every(isOptions)) return ofAll(mapped);
    if (/^(?:Number|parseInt)$/.test(callee.getText())) return ofAll(all.slice(0, 1));
    if (/^(?:io)?redis$/.test(packageExportOf(code, callee)?.module ?? '')) return ofAll(all);
    // A function without arguments that only returns options stands for those.
    const results = ts.isCallExpression(node) && all.length === 0 ? findCallResults(code, node) : [];
    if (!isMethod && results.length === 1 && results.map(bare).every(isOptions)) return ofAll(results);
    return ofAll(all).map((parts) => [callee.getText().replace(/^.*\./s, ''), ...parts]);
  }
  const values = valuesOf(code, node);
  if (values.length > 0) return ofAll(values);
  const passed = passedAs(code, node);
  if (passed.length > 0) return passed.flatMap((each) => addressesOf(code, each, depth + 1)).slice(0, MAX_ADDRESSES);
  // The element of a loop may differ in each round, so it counts as two addresses.
  return isElement(node) ? [[text], [text, 'next']] : [[text]];
}

/** True for an object of options, and for a list of them. */
function isOptions(node: ts.Node): boolean {
  if (ts.isArrayLiteralExpression(node)) return node.elements.map(bare).every(isOptions);
  return ts.isObjectLiteralExpression(node) || (ts.isCallExpression(node) && methodOf(node) === 'map');
}

/** Returns what a call can return. The analysis resolves no call in a decorator, so the callee is followed here, too. */
function findCallResults(code: Code, call: ts.CallExpression): readonly ts.Node[] {
  const callees = new Set([
    ...calleeFunctions(code, call),
    ...endsOf(code, call.expression),
    ...findStaticMembers(code, call.expression),
  ]);
  return [...callees].filter(isFunctionNode).flatMap(listReturned);
}

function findStaticMembers(code: Code, node: ts.Node): readonly ts.Node[] {
  if (!ts.isPropertyAccessExpression(node)) return [];
  const classes = endsOf(code, node.expression).filter(ts.isClassLike);
  return classes.flatMap(({ members }) => members.filter(({ name }) => name?.getText() === node.name.text));
}

function addressesOfOption(code: Code, option: ts.ObjectLiteralElementLike, depth: number): readonly Address[] {
  if (ts.isSpreadAssignment(option)) return addressesOf(code, option.expression, depth);
  const key = keyOf(option);
  const value = valueOfOption(option);
  if (CONTAINERS.test(key)) return addressesOf(code, value, depth);
  if (!PARTS.test(key)) return [[]];
  return addressesOf(code, value, depth).map((parts) =>
    parts.map((part) => `${key}=${part}`).filter((part) => !/^(?:db=0|database=0|port=6379)$/.test(part)),
  );
}

function valueOfOption(option: ts.ObjectLiteralElementLike): ts.Node {
  return findPropertyValue(option) ?? option;
}

/** Returns the addresses that result from taking one alternative of each choice. */
function combine(choices: readonly (readonly Address[])[]): readonly Address[] {
  return choices.reduce<readonly Address[]>(
    (all, next) => all.flatMap((parts) => next.map((more) => [...parts, ...more])).slice(0, MAX_ADDRESSES),
    [[]],
  );
}

/** Returns what callers pass for a parameter, for a property of one, or for the field that a constructor's parameter declares. */
function passedAs(code: Code, node: ts.Node): readonly ts.Node[] {
  const isField = ts.isPropertyAccessExpression(node) && node.expression.kind === ts.SyntaxKind.ThisKeyword;
  if (ts.isPropertyAccessExpression(node) && !isField)
    return passedAs(code, bare(node.expression)).flatMap((each) => propertiesOf(code, each, node.name.text));
  const declaration = findDeclaration(node);
  if (declaration === null) return [];
  const parameter = ts.isBindingElement(declaration) ? declaration.parent.parent : declaration;
  if (!ts.isParameter(parameter) || !isFunctionNode(parameter.parent)) return [];
  const fn = parameter.parent;
  const calls = ts.isConstructorDeclaration(fn) ? constructionsOf(code, fn.parent) : code.callersOf(fn);
  const passed = calls.flatMap(
    (call) => call.arguments?.[fn.parameters.indexOf(parameter)] ?? parameter.initializer ?? [],
  );
  if (!ts.isBindingElement(declaration)) return passed;
  return passed.flatMap((each) => propertiesOf(code, each, (declaration.propertyName ?? declaration.name).getText()));
}

/** Returns the declaration of a name, or the constructor's parameter that is named like the field in `this.field`. */
function findDeclaration(node: ts.Node): ReturnType<typeof findVariable> {
  if (ts.isIdentifier(node)) return findVariable(node, node.text);
  if (!ts.isPropertyAccessExpression(node)) return null;
  const members = [...(ts.findAncestor(node, ts.isClassLike)?.members ?? [])];
  const parameters = members.find(ts.isConstructorDeclaration)?.parameters;
  return parameters?.find(({ name }) => name.getText() === node.name.text) ?? null;
}

/** Whether a name, or the object of a property, is the element of a loop. */
function isElement(node: ts.Node): boolean {
  if (ts.isPropertyAccessExpression(node)) return isElement(node.expression);
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  return declaration !== null && runsPerElement(declaration);
}
