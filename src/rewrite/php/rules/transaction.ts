import { groupBy } from '../../../core/group.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { ask, type ScopePlan } from './plan-state.js';
import { contains, describe, isCall, isLoop, nameOf, ownPropertyName, unwrap, type Located } from '../source/nodes.js';
import { createdClass } from '../source/project.js';
import {
  catchAround,
  finallyAround,
  followsCommit,
  isInside,
  isWrite,
  levelsOf,
  mayPrecede,
  rootOf,
  surroundingsOf,
  swallowersOf,
  type Level,
  type Step,
} from '../trace/steps.js';
import { parameterOf } from '../trace/types.js';
import { checkClosedManager } from './closed-manager.js';
import { checkCaughtFlushes } from './flushes.js';
import { checkLocks } from './locks.js';

/** Checks what one transaction around a region would change. */
export function checkTransaction(plan: ScopePlan): void {
  checkBalance(plan);
  checkExits(plan);
  checkClosedManager(plan);
  if (plan.isJoined) return;
  checkLocks(plan);
  checkStatements(plan);
  checkCaughtFlushes(plan, DATABASE_ERRORS);
  checkExternalCalls(plan);
  checkThrows(plan);
  checkBatches(plan);
}

function checkBalance({ steps, verdict, isJoined }: ScopePlan): void {
  const first = (...kinds: readonly string[]): Step | undefined => steps.find(({ kind }) => kinds.includes(kind));
  const [opening, control] = [first('begin'), first('begin', 'commit', 'rollback')];
  const isOpenAtEnd =
    opening !== undefined &&
    steps.findLast(({ kind }) => kind === 'begin' || kind === 'commit' || kind === 'rollback')?.kind === 'begin';
  const unbalanced = control !== opening ? control : isOpenAtEnd || first('commit') === undefined ? opening : undefined;
  if (unbalanced !== undefined)
    verdict.refuse(
      'transaction-shape',
      `${describe(unbalanced)} belongs to a transaction that begins or ends somewhere else, so no scope fits around it. Begin and commit in one function, or use 'wrapInTransaction'.`,
    );
  const connection = isJoined
    ? undefined
    : steps.find((step) => step.kind === 'connection' && !guardsOwnRollback(steps, step));
  if (connection !== undefined)
    verdict.refuse(
      'transaction-shape',
      `${describe(connection)}${viaText(connection)} would act on the scope's transaction, which has to stay open. Remove the call, or move it after the last publish.`,
    );
}

/** `catch (…) { if ($connection->isTransactionActive()) … }` still means the code's own, if nothing can fail after its commit. */
function guardsOwnRollback(steps: readonly Step[], step: Step): boolean {
  const clause = catchAround(step);
  const body = clause?.node.parent == null ? undefined : fieldOf(clause.node.parent, 'body');
  if (clause === undefined || body === undefined || nameOf(step.file, step.node) !== 'isTransactionActive')
    return false;
  const commit = steps.findLast(
    (each) => each.kind === 'commit' && each.frame === clause.frame && contains(body, each.node),
  );
  const begin = steps.findLast((each) => each.kind === 'begin' && each.index < (commit?.index ?? 0));
  const [first, last] = [body.children[0] ?? body, body.children.at(-1) ?? body];
  return (
    commit !== undefined &&
    contains(last, commit.node) &&
    last.type === 'expression_statement' &&
    begin?.frame === clause.frame &&
    begin.node.end <= first.end
  );
}

function checkExits({ steps, verdict }: ScopePlan): void {
  const exit = steps.find(
    (step) =>
      step.kind === 'exit' &&
      catchAround(step) === undefined &&
      steps.some((other) => (isWrite(other) || other.kind === 'publish') && mayPrecede(other, step)),
  );
  if (exit !== undefined)
    verdict.refuse(
      'exit-in-span',
      `${describe(exit)} would end the process before the commit. Return or throw instead.`,
    );
}

const DATABASE_ERRORS =
  /^(?:Throwable|Exception|DBAL\w*|\w*(?:Violation|Driver|Server|Deadlock|LockWaitTimeout|Retryable|PDO|Table\w+|Doctrine\w*|Database)Exception)$/i;
const NOT_IN_TRANSACTION =
  /['"\n]\s*(?:TRUNCATE\s|(?:CREATE|ALTER|DROP)\s+(?:UNIQUE\s+|TEMPORARY\s+)?(?:TABLE|INDEX|VIEW|SCHEMA|DATABASE)\b|LOCK\s+TABLES?\b|VACUUM\b|(?:START\s+TRANSACTION|BEGIN|COMMIT)\s*;?['"])/;

function checkStatements({ code, steps, verdict }: ScopePlan): void {
  for (const step of steps.filter(({ kind }) => kind === 'statement')) {
    if (NOT_IN_TRANSACTION.test(sourceOf(step.file, step.frame.caller === null ? step.node : step.frame.fn)))
      verdict.refuse(
        'query-unsupported',
        `${describe(step)} changes the schema, locks tables or ends a transaction, which does not work inside another one. Move it before the write.`,
      );
    // MySQL undoes only the statement that failed. A transaction of the code's own becomes a savepoint.
    const [swallower] = code.isOnMysql ? [] : swallowersOf(step, DATABASE_ERRORS);
    const guarded = swallower && { ...swallower, node: swallower.node.parent ?? swallower.node };
    const isUndone = (opening: Level): boolean =>
      guarded !== undefined &&
      (isInside(opening, guarded) || steps.some((each) => each.kind === 'rollback' && isInside(each, guarded)));
    if (swallower !== undefined && !step.transactions.some(isUndone))
      verdict.refuse(
        'catch-in-span',
        `${describe(swallower)} goes on after ${describe(step)} has failed, but PostgreSQL accepts nothing more in that transaction. Run the statement in 'transactional()', which becomes a savepoint.`,
      );
  }
}

/** Asks once for each call of the region that reaches such calls. */
function checkExternalCalls(plan: ScopePlan): void {
  const { steps, verdict } = plan;
  const calls = steps.filter(
    (each) => (each.kind === 'external' || each.kind === 'lock') && catchAround(each) === undefined,
  );
  const late = calls.filter((step) => followsCommit(steps, step));
  for (const [name, group] of groupBy(late, (step) => callName(rootOf(step))))
    ask(
      plan,
      ['external', name],
      `${listOf(group)}${viaText(group[0] as Step)} can run after a write and may reach outside the process. May that happen inside the transaction? If not, move it after the last publish.`,
      [
        {
          value: 'inside',
          text: 'It runs before the commit. A crash or a failed commit after it undoes the write but not the call, so a retry repeats the call: a second payment, a second mail. The transaction and its locks are held meanwhile, and the receiver cannot see the write. A failure of the call rolls the write back and closes the entity manager. If it frees a lock, the next request gets in before the write is visible.',
        },
      ],
    );
  const early = calls.filter((step) => !late.includes(step) && step.transactions.length === 0);
  if (early.length > 0)
    verdict.notes.add(`The transaction is already open, with nothing written, during ${listOf(early)}.`);
}

const LISTED = 5;

function listOf(steps: readonly Step[]): string {
  const all = [...new Set(steps.map(describe))];
  return all.slice(0, LISTED).join(', ') + (all.length > LISTED ? ` and ${all.length - LISTED} more` : '');
}

/** `$this->dispatcher->dispatch(new Saved($order))` is `dispatcher.dispatch-Saved`. */
function callName({ file, node }: Located): string {
  const text = sourceOf(file, node);
  const message = /^[^(]*\(\s*new\s+(?:[\w\\]*\\)?(\w+)/.exec(text)?.[1] ?? '';
  return `${text.replace(/^\$(?:this->)?|\([^]*/g, '').replaceAll('->', '.')}-${message}`;
}

function viaText(step: Step): string {
  return step.frame.caller === null ? '' : `, reached through ${describe(rootOf(step))},`;
}

/** Errors that show a fault of the program. Nobody relies on the write before one of them. */
const FAULTS = /^(?:Logic|InvalidArgument|UnexpectedValue|BadMethodCall|OutOfRange|Length)Exception$|^\w*Error$/;
/** Functions that only read or convert a value. */
const CONVERSIONS =
  /^(?:__construct$|(?:to|from|map|get|is|has|serialize|normalize|transform|format|build|make)(?:[A-Z]|$))/;

function checkThrows(plan: ScopePlan): void {
  const { steps } = plan;
  const throwing = steps.find((step) => step.kind === 'throw' && undoesWork(steps, step));
  const recording = steps.find(recordsFailure);
  if (recording !== undefined)
    ask(
      plan,
      ['throw'],
      `${describe(recording)}${viaText(recording)} is in a 'finally', so it also writes after an error, and that write stands today. May the error roll it back?`,
      [ROLL_BACK],
    );
  else if (throwing !== undefined)
    ask(
      plan,
      ['throw'],
      `${describe(throwing)}${viaText(throwing)} can run after a write or a publish, which stands today. May it roll that back?`,
      [ROLL_BACK],
    );
}

const ROLL_BACK = {
  value: 'roll-back',
  text: 'An error undoes every write before it, also a failure state, an attempt counter or the record of a payment that was made, so a retry starts from the beginning. No message is sent, and the entity manager is closed.',
};

/** Whether a write in a `finally` is committed today while an error passes through, and that error leaves the region. */
function recordsFailure(step: Step): boolean {
  const clause = isWrite(step) ? finallyAround(step) : undefined;
  if (clause?.node.parent == null) return false;
  const statement = { ...clause, node: clause.node.parent };
  return (
    swallowersOf(statement, /^Throwable$/).length === 0 &&
    step.transactions.every((opening) => isInside(opening, clause))
  );
}

function undoesWork(steps: readonly Step[], step: Step): boolean {
  const [thrown] = step.node.children;
  const type = thrown === undefined ? null : createdClass({ file: step.file, node: unwrap(thrown) });
  const short = (type ?? '').replace(/^.*\\|\W/g, '');
  if (swallowersOf(step, new RegExp(`^(?:Throwable|Exception|${short})$`)).length > 0) return false;
  // A `catch` passes on a failure that would roll back anyway. Only what it has recorded itself is at stake.
  const handler = catchAround(step);
  const earlier = handler === undefined ? steps : steps.filter((each) => isInside(each, handler));
  const isHelper = ({ frame }: Level): boolean =>
    (CONVERSIONS.test(nameOf(frame.file, frame.fn)) || FAULTS.test(type ?? '')) &&
    !steps.some((each) => isWrite(each) && levelsOf(each).some((level) => level.frame === frame));
  const followsPublish =
    step.frame.caller === null && earlier.some((each) => each.kind === 'publish' && mayPrecede(each, step));
  return (followsPublish || followsCommit(earlier, step)) && !levelsOf(step).slice(1).some(isHelper);
}

function checkBatches(plan: ScopePlan): void {
  const { steps } = plan;
  const loop = steps
    .filter(isWrite)
    .flatMap((write) =>
      surroundingsOf(write).filter(
        (each) => isLoop(each.node) && write.transactions.every((opening) => isInside(opening, each)),
      ),
    )
    .find((each) => !isOverParts(each) || steps.some((step) => step.kind === 'clear' && isInside(step, each)));
  if (loop !== undefined)
    ask(plan, ['batch'], `${describe(loop)} commits round by round today. May all rounds become one transaction?`, [
      {
        value: 'one-transaction',
        text: 'Nothing is committed or sent before the last round. Locks are held until then, so other requests may wait or deadlock. One bad row undoes all rounds, and a retry repeats what they did outside the database.',
      },
    ]);
}

/** Whether a loop goes over what belongs to one object or one call, such as the lines of an order, and not over a query. */
function isOverParts({ file, node }: Located): boolean {
  let subject: PhpNode | undefined = node.type === 'foreach_statement' ? node.children[0] : undefined;
  // A property of a service holds its collaborators, not rows.
  if (subject?.type === 'array_creation_expression' || ownPropertyName(file, subject) !== null) return true;
  if (subject?.type === 'variable_name') return parameterOf({ file, node: subject })?.type === 'variadic_parameter';
  for (; subject !== undefined && subject.type !== 'variable_name'; subject = fieldOf(subject, 'object'))
    if (
      isCall(subject) &&
      /^(?:find|fetch|iterate|execute|toIterable|get(?:\w*Result|Iterator|Records))/.test(nameOf(file, subject))
    )
      return false;
  return subject !== undefined && sourceOf(file, subject) !== '$this';
}
