/** Words the rules of a patch by hand that apply to one handler. */
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, isInside } from '../../../../editing/ast.js';
import { useOf } from '../../reading/code/uses.js';
import { needsSingleStatement } from '../single-statement.js';
import { describeCondition, listConditions, listMissing } from './conditions.js';
import type { TaskSite, TaskSubject } from './outline.js';
import { locate } from './steps.js';

export function listRules(subject: TaskSubject): readonly string[] {
  const { code, findings, sites, quote, hasWork } = subject;
  const [store, send] = [quote('store'), quote('send')];
  const isAdded = sites.some(({ write }) => write.transaction === null);
  const orms = sites.map(({ write }) => write.orm);
  const left = findings.filter(
    (each) => each.event === undefined && !sites.some((site) => site.findings.includes(each)),
  );
  const rules = [
    isAdded &&
      `In the transaction, each query takes ${quote('tx')}, nothing calls another system, and nothing catches the write's error. A throw there undoes the write.`,
    ...sites.flatMap((site) => listSiteRules(subject, site)),
    hasWork &&
      `Work may stay between the commit and ${send}, but no write, and no change to the message. Its error or an early return deletes the row. After a crash, the event is sent without that work. Outbox-only and ${quote('relay --repeat')} refuse that shape.`,
    findings.some(({ writes }) => writes.length > 1) &&
      `A write that stays before the transaction commits without the event, which makes the protection ${quote('last-write')}.`,
    findings.some(({ publish }) => publish.path.length > 0) &&
      `If the publisher does more than send, completion asks whether to store its call. Recovery then runs it again, so it must take plain data, and a restarted process must be able to reach it.`,
    isAdded &&
      orms.some((orm) => needsSingleStatement(code, orm)) &&
      `If the transaction has one statement that can run again, pass ${quote('{ singleStatement: true }')} after its callback. That repeats it after a deadlock, and gives MikroORM a fork.`,
    orms.includes('mikro-orm') && `Flush before ${store}.`,
    code.context.service.database === 'mongodb' &&
      'MongoDB needs a replica set, and may run the callback again. It must change nothing but the database.',
    ...left.map(({ publish }) => {
      const { file, line } = publish.path[0] ?? publish;
      return `The publish at ${quote(`${file}:${line}`)} runs only after an error. It stays as it is, without a ${store}.`;
    }),
  ];
  return [...new Set(rules.filter((each) => each !== false))];
}

function listSiteRules(subject: TaskSubject, { writeCall, publishes }: TaskSite): readonly string[] {
  const { quote } = subject;
  const [store, send] = [quote('store'), quote('send')];
  return publishes.flatMap((publish) => {
    const conditions = listMissing(listConditions(publish), listConditions(writeCall)).toReversed();
    const repeats = (node: ts.Node): boolean => ts.isIterationStatement(node, false) || isFunctionNode(node);
    const loop = ts.findAncestor(publish, (node) => repeats(node) && !isInside(writeCall, node));
    const skipped = listMissing(listConditions(writeCall), listConditions(publish)).filter(({ exit }) => exit === null);
    const describeAll = (all: typeof conditions): string =>
      all.map((each) => describeCondition(each, quote)).join(', and ');
    const rules = [
      conditions.length > 0 &&
        `${locate(subject, publish)} runs only ${describeAll(conditions)}. Its ${store} needs the same conditions.`,
      loop !== undefined &&
        `${locate(subject, publish)} runs in a ${isFunctionNode(loop) ? 'callback' : 'loop'}. Call ${store} in the transaction for each of its messages, and ${send} once. Start many stores together, with ${quote('Promise.all')}.`,
      skipped.length > 0 &&
        `The write runs only ${describeAll(skipped)}. Give each other last write a ${store} too. For runs that write nothing, pass the publisher to ${send} as well.`,
      useOf(publish).kind === 'discarded' &&
        `Nothing awaits ${locate(subject, publish)}. Await ${store}, but not ${send}.`,
    ];
    return rules.filter((each) => each !== false);
  });
}
