/** Words the steps of a patch by hand, with the handler's own calls and its library's handle. */
import type { Write } from '../../../../core/finding.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isAsync, isInside, lineOf } from '../../../../editing/ast.js';
import { freeName, takenNames } from '../../../../editing/scope.js';
import { cite, fileOf, rangeOf } from '../../reading/code/steps.js';
import { findNodeAt, type TaskSite, type TaskSubject } from './outline.js';

/** How a query gets the handle, for the libraries in which that does not replace the client. */
const OPTIONS: Readonly<Partial<Record<string, string>>> = {
  objection: 'Model.query(tx)',
  sequelize: '{ transaction: tx }',
  mongodb: '{ session: tx }',
  mongoose: '{ session: tx }',
};

/** The longest publish that a step repeats whole. */
const LONGEST = 160;

export function listSteps(subject: TaskSubject): readonly string[] {
  const { sites, quote } = subject;
  const taken = new Set(sites.flatMap(({ writeCall }) => [...takenNames(enclosingFunction(writeCall) ?? writeCall)]));
  return sites.flatMap((site) => {
    const name = freeName(['event', 'storedEvent'], taken);
    taken.add(name);
    const { write, writeCall, publishes } = site;
    const host = enclosingFunction(writeCall);
    const isPlain = host !== null && isAsync(host) && publishes.every((each) => isInside(each, host));
    const [first, ...others] = publishes.map((each) => locate(subject, each));
    const inPlace = others.length === 0 ? '' : ` It also sends the others, so remove ${others.join(' and ')}.`;
    return [
      ...(isPlain ? [] : [`Await ${locate(subject, writeCall)} and the publish as statements of one async function.`]),
      ...(write.order === 'after'
        ? [
            `The publish comes before its write. Move it behind ${locate(subject, writeCall)}: a message is never stored ahead of its write.`,
          ]
        : []),
      `Before ${locate(subject, writeCall)}, add ${quote(`const ${name} = outboxEvent([]);`)}.`,
      ...listStoreSteps(subject, site, name),
      write.order === 'pending' && write.transaction !== null
        ? describeLateSend(subject, site, name)
        : `In place of ${first ?? 'the publish'}, call ${quote(`${name}.send()`)}.${inPlace}`,
      ...(subject.hasWork
        ? [
            `Put the code from the write to ${quote('send')} into ${quote(`try { … } finally { await ${name}.discard(); }`)}.`,
          ]
        : []),
    ];
  });
}

export function locate({ quote }: TaskSubject, node: ts.Node): string {
  return `${quote(cite(node).text)} (${quote(`${fileOf(node)}:${lineOf(node)}`)})`;
}

function renderStore(name: string, publish: ts.Node): string {
  const text = publish.getText().replace(/\s+/g, ' ');
  return `${name}.store(tx, () => ${text.length > LONGEST || text.includes('//') ? cite(publish).name.replace('()', '(…)') : text})`;
}

function listStoreSteps(subject: TaskSubject, site: TaskSite, name: string): readonly string[] {
  const { code, quote } = subject;
  const { write, way, writeCall, publishes } = site;
  const stores = publishes.map((each) => quote(`await ${renderStore(name, each)}`)).join(', then ');
  const opener = write.transaction && findNodeAt(code, write.transaction.span);
  const query = way.at(-1) ?? writeCall;
  const helpers = way.slice(0, -1).map((call) => quote(cite(call).name));
  const passCallback = (functions: readonly string[]): string =>
    `Pass a callback down through ${functions.join(' and ')}, as an optional last parameter ${quote('beforeCommit')}. The handler's is ${quote('async (tx, result) => { … }')} with ${stores}. What the message needs of the write comes in ${quote('result')}.`;
  const callBack = quote('if (beforeCommit) await beforeCommit(tx, result)');
  if (opener != null) {
    const isInHandler = isWithin(rangeOf(opener), subject.findings[0].handler.span);
    const above = way.findIndex(
      (call) => isInside(call, opener) || enclosingFunction(call) === enclosingFunction(opener),
    );
    const where = `Last in the transaction of ${locate(subject, opener)}, with its handle as ${quote('tx')}`;
    if (isInHandler || above <= 0 || write.order === 'pending') return [`${where}, add ${stores}.`];
    return [passCallback(helpers.slice(0, above)), `${where}, add ${callBack}.`];
  }
  const open = quote(`await transaction(${nameDatabase(subject, write)}, async (tx) => { … })`);
  const bound = `${describeHandle(subject, write)}. Return what later code needs`;
  if (helpers.length === 0)
    return [`Put that write into ${open}, ${bound}.`, `Last in that transaction, add ${stores}.`];
  return [
    `Put ${locate(subject, query)} into ${open}, ${bound}. Last in it, add ${callBack}.`,
    passCallback(helpers),
    `If those functions only query, the shorter way is to open the transaction in the handler, pass ${quote('tx')} down to each query, and call ${quote('store')} there.`,
  ];
}

function describeLateSend(subject: TaskSubject, { write, publishes }: TaskSite, name: string): string {
  const { quote, findings } = subject;
  const removed = `Remove ${publishes.map((each) => locate(subject, each)).join(' and ')}`;
  const isOwn = write.transaction !== null && isWithin(write.transaction.span, findings[0].handler.span);
  const send = quote(`${name}.send()`);
  if (isOwn)
    return `${removed}, and call ${send} after the commit. Give ${quote('outboxEvent')} the option ${quote('{ inTransaction: true }')}.`;
  const hook = write.orm === 'sequelize' ? `, as in ${quote(`tx.afterCommit(() => ${name}.send())`)}` : '';
  return `${removed}. The transaction is a caller's, so call ${send} after that has committed${hook}.`;
}

/** Returns the object for `transaction`, as the function with the write can name it. */
function nameDatabase({ code }: TaskSubject, { orm, receiver }: Write): string {
  const node = receiver && findNodeAt(code, receiver.owner ?? receiver.span);
  const text = node?.getText() ?? '';
  const type = receiver?.type ?? '';
  const isBuilder = /Builder|Query/.test(type) || orm === 'knex' || orm === 'kysely' || orm === 'drizzle';
  const name = isBuilder
    ? (/^[\w$.]+?(?=(?:\.(?:\$?query|createQueryBuilder|insert\w*|update\w*|delete\w*|table|from))?\()/.exec(
        text,
      )?.[0] ?? text)
    : text;
  if (!/^[\w$]+(?:\.[\w$]+|\([\w$'"]*\))*$/.test(name) || receiver?.usedAs !== undefined) return '<pool or client>';
  if (orm === 'sequelize') return type === 'Sequelize' ? name : `${name}.sequelize`;
  if (orm === 'objection') return `${name}.${/^[A-Z]/.test(name) ? '' : '$'}knex()`;
  return orm === 'mongoose' && !/(?:^|\.)[A-Z]|[mM]odel/.test(name) ? `${name}.db` : name;
}

function describeHandle({ quote }: TaskSubject, { orm, receiver }: Write): string {
  const option = OPTIONS[orm];
  if (orm === 'typeorm' && receiver?.type === 'Repository')
    return `and run it on ${quote('tx.withRepository(…)')} of its repository`;
  if (option === undefined) return `and run it on ${quote('tx')}`;
  const ofCreate = orm === 'mongoose' ? ` (${quote('create')} takes that only after an array)` : '';
  return orm === 'objection' ? `and run it as ${quote(option)}` : `and give it the option ${quote(option)}${ofCreate}`;
}
