/** Words the steps of a patch by hand, with the handler's own calls and its library's handle. */
import { factsOf } from '../../../../adapters/orms.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isAsync,
  isFunctionNode,
  isInside,
  lineOf,
  statementOf,
} from '../../../../editing/ast.js';
import { findVariable, freeName, identifiersIn, takenNames } from '../../../../editing/scope.js';
import { MOVE_NOTICE } from '../../sending/failure-notices.js';
import { isUnstorable, listGivenValues } from '../../rules/stored-arguments.js';
import { cite, fileOf, isQuery, rangeOf } from '../../reading/code/steps.js';
import { rootFrame } from '../../reading/region/sync-region.js';
import { describeCondition, listConditions, listMissing } from './conditions.js';
import { describeDatabase, describeHandle, nameDatabase } from './handles.js';
import { findItemLoop, listSkips } from './helper-ways.js';
import { findNodeAt, isBeforeRollback, type TaskSite, type TaskSubject } from './outline.js';
import { leavesProcess } from '../check-transaction.js';
import { traceAnySize } from './written-event.js';

/** The longest publish that a step repeats whole. */
const LONGEST = 160;

export function listSteps(subject: TaskSubject): readonly string[] {
  const { sites, quote } = subject;
  const taken = new Set(sites.flatMap(({ writeCall }) => [...takenNames(enclosingFunction(writeCall) ?? writeCall)]));
  return sites.flatMap((site) => {
    if (site.publishes.every((each) => isBeforeRollback(each, site.write)))
      return `${locateAll(subject, site.publishes)} tells of a failure, and its row would be rolled back. ${MOVE_NOTICE}`;
    const name = freeName(['event', 'storedEvent'], taken);
    taken.add(name);
    const { write, writeCall, publishes } = site;
    const opener = write.transaction === null ? findWrapper(site) : findNodeAt(subject.code, write.transaction.span);
    const start = opener != null && isInside(writeCall, opener) ? opener : writeCall;
    const host = enclosingFunction(start);
    const isPlain = host !== null && isAsync(host) && publishes.every((each) => isInside(each, host));
    const early = publishes.filter((each) => fileOf(each) === fileOf(writeCall) && each.end <= writeCall.pos);
    const reason = findNeedOfFunction(subject, site);
    const calls = reason === null ? publishes.map(abbreviate) : ['announce(…)'];
    const stores = calls.map((each) => quote(`await ${name}.store(tx, () => ${each})`)).join(', then ');
    const steps = [
      !isPlain && `Await ${locate(subject, start)} and the publish as statements of one async function.`,
      early.length > 0 &&
        `Move ${locateAll(subject, early)} behind ${locate(subject, writeCall)}: a message is never stored ahead of its write.`,
      reason === null
        ? describeLateValues(subject, site)
        : `${reason} So publish from an async function ${quote('announce')} beside the handler, which takes only plain data, such as ids, and reads the rest itself. Completion asks whether to store its call.`,
      `Before ${locate(subject, start)}, add ${quote(`const ${name} = outboxEvent([]);`)}.`,
      ...(opener == null
        ? listNewTransaction(subject, site, stores)
        : listOwnTransaction(subject, site, opener, stores)),
      describeSend(subject, site, name),
      subject.hasWork &&
        `Put the code from the write to ${quote('send')} into ${quote(`try { … } finally { await ${name}.discard(); }`)}.`,
    ];
    return steps.filter((each) => each !== false);
  });
}

/** Returns a call such as `this.database.transaction(…)` around the write, whose handle the scan could not follow. */
function findWrapper({ way }: TaskSite): ts.Node | undefined {
  const isWrapper = (node: ts.Node, call: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    /transaction$/i.test(node.expression.getText()) &&
    node.arguments.some((each) => isFunctionNode(each) && isInside(call, each));
  return way.flatMap((call) => ts.findAncestor(call, (node) => isWrapper(node, call)) ?? [])[0];
}

export function locate({ quote }: TaskSubject, node: ts.Node): string {
  return `${quote(cite(node).text)} (${quote(`${fileOf(node)}:${lineOf(node)}`)})`;
}

function locateAll(subject: TaskSubject, nodes: readonly ts.Node[]): string {
  return nodes.map((each) => locate(subject, each)).join(' and ');
}

/** Returns a call on one line, without its arguments if it is long. */
function abbreviate(call: ts.Node): string {
  const text = call
    .getText()
    .replace(/(?<=[([])\n\s*|,?\n\s*(?=[)\].])/g, '')
    .replace(/\n\s*/g, ' ');
  if (text.length <= LONGEST && !/\/\/|`/.test(text)) return text;
  if (ts.isPropertyAccessExpression(call)) return `${abbreviate(call.expression)}.${call.name.text}`;
  return ts.isCallExpression(call) ? `${abbreviate(call.expression)}(…)` : '…';
}

/** Returns why `store` cannot take the publishes as they stand, or null. */
function findNeedOfFunction(subject: TaskSubject, { publishes, findings }: TaskSite): string | null {
  const { code, quote } = subject;
  const isOnWay = (call: ts.Node): boolean =>
    findings.some(({ publish }) => publish.path.some(({ span }) => isWithin(span, rangeOf(call))));
  for (const call of publishes.flatMap((each) => [each, ...callsIn(each)]).filter(ts.isCallExpression)) {
    if (!isOnWay(call)) continue;
    if (code.resolved(call)?.deliveries !== undefined)
      return `${locate(subject, call)} publishes through a listener, which no row can stand for. This run must no longer reach that listener.`;
    const given = listGivenValues(code, call).find((each) => isUnstorable(code, each));
    if (given !== undefined) return `${locate(subject, call)} needs ${quote(cite(given).text)}, which no row can hold.`;
  }
  return null;
}

/** `store` reads its message at once, so that and its conditions can use nothing from after the write. */
function describeLateValues(subject: TaskSubject, { writeCall, publishes }: TaskSite): string | false {
  const { quote } = subject;
  const conditions = publishes.flatMap((each) => listMissing(listConditions(each), listConditions(writeCall)));
  const nodes = [...publishes, ...conditions.map(({ node }) => node).filter(ts.isExpression)];
  const isLate = (name: ts.Identifier): boolean => {
    const variable = findVariable(name, name.text);
    if (variable === null || fileOf(variable) !== fileOf(writeCall) || !ts.isVariableDeclaration(variable))
      return false;
    const isLocal = variable.initializer !== undefined && ts.findAncestor(variable, ts.isBlock) !== undefined;
    return isLocal && variable.pos >= writeCall.end && !nodes.some((each) => isInside(variable, each));
  };
  const awaited = publishes.flatMap((each) => findIn(each, ts.isAwaitExpression) ?? []);
  const late = new Set([...nodes.flatMap(identifiersIn).filter(isLate), ...awaited].map((each) => cite(each).text));
  return (
    late.size > 0 &&
    `The publish needs ${[...late].map(quote).join(', ')} from after the write. Get that before the write, or in the transaction through ${quote('tx')}. Or move that code and the publish into an async function that takes only plain data, such as ids, and give ${quote('store')} its call.`
  );
}

function describeCallback({ quote }: TaskSubject, way: readonly ts.Node[], stores: string): string {
  const helpers = way.map((call) => quote(cite(call).name)).join(' and ');
  return `Pass a callback down through ${helpers}, as an optional last parameter ${quote('beforeCommit')}. The handler's is ${quote('async (tx, result) => { … }')} with ${stores}. What the message needs of the write comes in ${quote('result')}. A mock of those functions skips the callback, so pass the publisher to ${quote('send')} too, and add the argument where a test compares it.`;
}

const CALL_BACK = 'if (beforeCommit) await beforeCommit(tx, result)';

function listOwnTransaction(
  subject: TaskSubject,
  { write, way }: TaskSite,
  opener: ts.Node,
  stores: string,
): readonly string[] {
  const { quote, findings } = subject;
  const isInHandler = isWithin(rangeOf(opener), findings[0].handler.span);
  const above = way.findIndex(
    (call) => isInside(call, opener) || enclosingFunction(call) === enclosingFunction(opener),
  );
  const where = `Last in the transaction of ${locate(subject, opener)}, outside its loops and branches, with its handle as ${quote('tx')}`;
  if (isInHandler || above <= 0 || write.order === 'pending') return [`${where}, add ${stores}.`];
  return [describeCallback(subject, way.slice(0, above), stores), `${where}, add ${quote(CALL_BACK)}.`];
}

/** The transaction goes around the outermost call that only queries. No helper above it may skip or repeat that call. */
function listNewTransaction(subject: TaskSubject, site: TaskSite, stores: string): readonly string[] {
  const { quote } = subject;
  const { write, way, writeCall } = site;
  const query = way.at(-1) ?? writeCall;
  const unsteady = way.findIndex((call, at) => at > 0 && (listSkips(call).length > 0 || findItemLoop(call)));
  const candidates = unsteady < 0 ? way : way.slice(0, unsteady);
  const call = candidates.find((each) => each === query || onlyQueries(subject, each)) ?? candidates.at(-1) ?? query;
  const [above, below] = [way.slice(0, way.indexOf(call)), way.slice(way.indexOf(call), -1)];
  const database = call === query ? nameDatabase(subject, write) : describeDatabase(subject, write);
  const put = `Put ${locate(subject, call)} into ${quote(`await transaction(${database}, async (tx) => { … })`)}`;
  const handle = describeHandle(subject, write);
  const [skip] = way.slice(1).flatMap(listSkips);
  const steps = [
    ...(call === query
      ? [`${put}, and ${handle}.`]
      : [
          `${put}, and pass ${quote('tx')} down through ${below.map((each) => quote(cite(each).name)).join(' and ')}, as an optional parameter.`,
          `Where ${locate(subject, query)} has a ${quote('tx')}, ${handle}. So must each other query of those functions.`,
        ]),
    call !== query &&
      !onlyQueries(subject, call) &&
      `Those functions do more than query. Move each call to another system before the transaction, or behind its commit.`,
    skip !== undefined &&
      site.findings.some(({ writes }) => writes.length > 1) &&
      `That write runs only ${describeCondition(skip, quote)}. So the transaction also has to take in the last write that always runs.`,
    ...(above.length === 0
      ? [`Last in that transaction, add ${stores}. Return what later code needs.`]
      : [`Last in that transaction, add ${quote(CALL_BACK)}.`, describeCallback(subject, above, stores)]),
  ];
  return steps.filter((each) => each !== false);
}

/** True if all that a call does can run in a transaction. */
function onlyQueries({ code, findings }: TaskSubject, call: ts.Node): boolean {
  const [fn, statement] = [enclosingFunction(call), statementOf(call)?.statement ?? call];
  const steps = fn === null ? [] : traceAnySize(code, findings, rootFrame(fn, [statement]));
  const queries = steps.filter(isQuery);
  return (
    queries.length > 0 &&
    queries.every(({ action }) => action === 'read' || action === 'write') &&
    !steps.some((step) => leavesProcess(code, step))
  );
}

function describeSend(subject: TaskSubject, { write, writeCall, publishes }: TaskSite, name: string): string {
  const { quote, findings } = subject;
  const send = quote(`${name}.send()`);
  if (write.order !== 'pending' || write.transaction === null) {
    const [first = writeCall] = [...publishes.filter(({ pos }) => pos >= writeCall.end), ...publishes];
    const others = publishes.filter((each) => each !== first);
    const ofOthers = others.length === 0 ? '' : ` It also sends the others, so remove ${locateAll(subject, others)}.`;
    return `In place of ${locate(subject, first)}, call ${send}.${ofOthers}`;
  }
  const removed = `Remove ${locateAll(subject, publishes)}`;
  if (isWithin(write.transaction.span, findings[0].handler.span))
    return `${removed}, and call ${send} after the commit. Give ${quote('outboxEvent')} the option ${quote('{ inTransaction: true }')}.`;
  const hook =
    factsOf(write.orm).hasAfterCommit === true ? `, as in ${quote(`tx.afterCommit(() => ${name}.send())`)}` : '';
  return `${removed}. The transaction is a caller's, so call ${send} after that has committed${hook}.`;
}
