/** Words the rules of a patch by hand that apply to one Symfony handler. */
import { fieldOf } from '../../../../frontends/php/syntax.js';
import { ancestorsOf, contains, findOwn, isLoop, ofType, type Located } from '../../reading/source/nodes.js';
import { catchAround, levelsOf, rootOf, type TraceStep } from '../../reading/trace/steps.js';
import { needsOnlyTransaction } from '../../rules/own-database.js';
import { findRowWrites } from '../../rules/barriers.js';
import { findNeedForError } from '../../rules/failed-sends.js';
import { MYSQL_RISK } from '../mysql.js';
import { findEnclosed, listBlockedWork, locate, locateAll, type TaskSite, type TaskSubject } from './sites.js';

export function listRules(subject: TaskSubject): readonly string[] {
  const { plan, sites, quote } = subject;
  const store = quote('store');
  const isAdded = !plan.isAlwaysInTransaction && sites.some(({ write }) => (write?.transactions.length ?? 0) === 0);
  const rules = [
    `Dispatch the instance that ${store} was given, with the same bus and stamps, and do not change it in between. The bus's middleware runs inside ${store}.`,
    isAdded &&
      `Inside ${quote('transactional')}, nothing calls another system or dispatches, and nothing catches the write's error. It adds no flush, and a throw there undoes the write.`,
    `A committed row is always sent. If a return, a condition or an error skips the dispatch, the message still reaches its consumers, so decide before ${store}.`,
    ...sites.flatMap((site) => [...listWorkRules(subject, site), ...listDispatchRules(subject, site)]),
    !plan.isAlwaysInTransaction &&
      findRowWrites(plan.steps).length > 1 &&
      `A write that stays before the transaction commits without the message, which makes the protection ${quote('last-write')}. None may run between the commit and the dispatch.`,
    isAdded && plan.code.isOnMysql && MYSQL_RISK,
  ];
  return [...new Set(rules.filter((each) => each !== false))];
}

function listWorkRules(subject: TaskSubject, site: TaskSite): readonly string[] {
  const { write, dispatches } = site;
  if (write === undefined) return [];
  // The steps move these calls, or take the dispatch out of them.
  const moved = [
    findEnclosed(write, dispatches),
    ...listBlockedWork(subject, site),
    ...dispatches.map(({ publish }) => rootOf(publish)),
  ];
  const work = site.work.filter((step) => !moved.some(({ node }) => contains(node, rootOf(step).node)));
  if (work.length === 0) return [];
  const calls = locateAll(subject, work.map(rootOf));
  const effect = dispatches.every(({ finding }) => needsOnlyTransaction(finding))
    ? 'A worker can take the message from the commit on, also while that work runs, or after it has failed.'
    : 'The message is built before that work. If the work fails or the process dies, recovery sends the message without it. Work that outlasts the grace period of recovery can be overtaken by the message.';
  return [
    `${calls} may stay between the commit and the dispatch. ${effect} If a consumer needs the work done, move it before the write, or into that consumer.`,
  ];
}

function listDispatchRules(subject: TaskSubject, { write, dispatches }: TaskSite): readonly string[] {
  const { plan, quote } = subject;
  const store = quote('store');
  return dispatches.flatMap(({ publish }) => {
    const at = locate(subject, publish);
    const around = levelsOf(publish).flatMap(({ file, node, frame }) =>
      ancestorsOf(node, frame.fn)
        .filter(
          (each) =>
            write === undefined || !levelsOf(write).some((level) => level.file === file && contains(each, level.node)),
        )
        .map((each) => ({ file, node: each })),
    );
    const branches = around.filter(({ node }) =>
      /^(?:if|switch)_statement$|^(?:match|conditional)_expression$/.test(node.type),
    );
    const conditions = [...branches.map(toCondition), ...listExits(publish, write)];
    const cause = findNeedForError(plan.code, levelsOf(publish));
    const rules = [
      conditions.length > 0 &&
        `${at} depends on ${locateAll(subject, conditions)}. Its ${store} needs the same conditions. Where it is skipped, return ${quote('null')} from the transaction, and dispatch only a message that is not null.`,
      around.some(({ node }) => isLoop(node)) &&
        `${at} runs in a loop. Call ${store} for each message, return the list, and dispatch each of them after the commit.`,
      catchAround(publish) !== undefined &&
        `${at} runs after an error. If it announces no write that has committed, leave it without a ${store}.`,
      cause !== undefined &&
        `While the broker is down, ${at} no longer throws, and its result has no id from the broker: recovery sends the message later.`,
    ];
    return rules.filter((each) => each !== false);
  });
}

function toCondition({ file, node }: Located): Located {
  return { file, node: fieldOf(node, 'condition') ?? node };
}

/** Returns the statements that end a function on the way from a write to a dispatch. */
function listExits(publish: TraceStep, write: TraceStep | undefined): readonly Located[] {
  return levelsOf(publish).flatMap(({ file, node, frame }) => {
    const start = (write && levelsOf(write).find((level) => level.frame === frame)?.node.end) ?? 0;
    return findOwn(frame.statements, ofType('return_statement', 'throw_expression'))
      .filter((each) => each.start >= start && each.end <= node.start)
      .filter((each) => !ancestorsOf(each, frame.fn).some(ofType('catch_clause')))
      .map((each) => ({ file, node: each }));
  });
}
