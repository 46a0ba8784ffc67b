/**
 * Finds the queries before which the runtime commits a held write, because they would behave differently in its transaction:
 *
 *   await Singer.findOrCreate({ where: { name } });  // on MySQL, this transaction has taken a snapshot
 *   await Singer.findAll();                          // so it commits here, and this read is fresh
 *
 * It mirrors `findReasonToCommit` and `reasonToLeave` of the runtime, and test/oracle/early-commits holds both to one
 * table. Timeouts and cursors are barriers (outside.ts).
 */
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { isInSources } from '../reading/code/sources.js';
import {
  ancestorsOf,
  describe,
  isQuery,
  isUnder,
  levelsOf,
  nodeIn,
  type Level,
  type QueryStep,
} from '../reading/code/steps.js';
import { isOnMysql } from '../reading/queries/queries.js';
import { findUnknownFunction, listSqlParts } from '../reading/queries/query-sql.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { follow } from '../reading/values/constants.js';
import { stepsOf, isAfterHook } from '../rules/hooks.js';
import { findDefaultIsolation } from '../reading/queries/typeorm-transactions.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { hasOrmTransaction } from '../sending/hook-effects.js';
import { endsBefore, isInLoop, loopsAround, precedes, runsWith } from '../rules/order.js';
import type { Send } from '../sending/sends.js';
import { listNestedHooks, listWriteHooks } from '../rules/triggered-hooks.js';
import type { WeakSpot } from './weak-spots.js';
import { hasFailingConcern } from './write-concerns.js';
import { LOCKING_CLAUSE } from '../../../sql/statements.js';

const MOVE_IT = 'Move that read before the write, or behind the publish.';

/** `write` is a held write that can be the last one before the send. */
export function findForcedCommit(state: ScopeState, write: QueryStep, { step }: Send): WeakSpot | undefined {
  const { code, steps } = state;
  if (hasFailingConcern(write)) {
    const cause = `The write concern of ${describe(write.node)} can fail, and the code has to get that error.`;
    return { level: write, cause, isCertain: true };
  }
  const level = isUndoneWith(state, write, step) ? undefined : findSerializableDefault(state, write);
  if (level !== undefined) {
    const cause = `${describe(level)} may apply to ${describe(write.node)}, whose commit can then fail.`;
    return { level: write, cause, isCertain: false };
  }
  const reads = indexOf(steps)
    .queries.after(write)
    .filter((each) => each.action === 'read' && precedes(steps, write, each) && precedes(steps, each, step))
    .filter((each) => !isUndoneWith(state, write, each));
  const spots = reads.flatMap((read): WeakSpot[] => {
    // A read that nothing awaits may come after the publish.
    const isAwaited = flowOf(read, true).detached.every((work) => isUnder(step, work));
    const toSpot = (cause: string, isCertain: boolean): WeakSpot[] => [
      { level: read, cause, isCertain: isCertain && isAwaited },
    ];
    const runsAlways = runsWith(read, step, reads);
    const name = describe(read.node);
    // A slow read would let Prisma's transaction expire, after the code has ended it.
    if (write.orm.transactionsExpire === true && levelsOf(write).some(({ frame }) => frame.kind === 'transaction'))
      return toSpot(
        `Prisma's transaction has a time limit, so it commits before ${name}. Move that read into the transaction, or behind the publish.`,
        runsAlways,
      );
    const trait = describeTrait(code, read);
    if (trait !== null)
      return toSpot(`${name} ${trait}, so the write commits before it. ${MOVE_IT}`, runsWith(read, step));
    const snapshot = findSnapshot(
      state,
      write,
      reads.filter((each) => precedes(steps, each, read)),
      read,
    );
    if (snapshot !== 'none')
      return toSpot(
        `The transaction of ${describe(write.node)} ${snapshot === 'certain' ? 'has' : 'may have'} taken a snapshot, so it commits before ${name}, which would miss newer rows. ${MOVE_IT}`,
        snapshot === 'certain' && runsAlways,
      );
    if (!isOneOfMany(write, read, reads)) return [];
    return toSpot(
      `${name} runs in a loop or in parallel, and the write commits after 100 reads, or when one has waited half a second for another. ${MOVE_IT}`,
      false,
    );
  });
  return spots.find(({ isCertain }) => isCertain) ?? spots[0] ?? findCommitInHook(state, write);
}

/** A serializable transaction of PostgreSQL commits where the code ends it. TypeORM opens one for `save` and `remove` too. */
function findSerializableDefault(state: ScopeState, write: QueryStep): ts.Node | undefined {
  const { code } = state;
  if (write.orm.wrapsCompound !== true || code.context.service.database !== 'postgresql') return undefined;
  const level = findDefaultIsolation(code);
  if (level === undefined || /\bread\b/i.test(level.getText())) return undefined;
  const opensOne = ts.isCallExpression(write.node) && write.orm.compound?.test(methodOf(write.node)) === true;
  return opensOne || isUndoneWith(state, write, write) ? level : undefined;
}

/** The same for the queries of the hooks that follow a write. Inside a transaction of the code, they commit nothing. */
function findCommitInHook(state: ScopeState, write: QueryStep): WeakSpot | undefined {
  const { code } = state;
  if (isUndoneWith(state, write, write) || hasOrmTransaction(write)) return undefined;
  const direct = listWriteHooks(state, write).filter(isAfterHook);
  const commitsFirst = (query: QueryStep): boolean =>
    query.action === 'transaction' ||
    findsOrCreates(query) ||
    (query.action === 'read' && describeTrait(code, query) !== null);
  const query = [...direct, ...listNestedHooks(state, write, direct)]
    .flatMap((hook) => stepsOf(code, hook).filter(isQuery))
    .find(commitsFirst);
  if (query === undefined) return undefined;
  const cause = `A hook of ${describe(write.node)} may run ${describe(query.node)}, before which the write commits.`;
  return { level: write, cause, isCertain: false };
}

const LOCKING_CALL =
  /\.(?:for(?:Update|Share|NoKeyUpdate|KeyShare)\(|for\(\s*['"`])|\block\s*:\s*(?:true\b|[\w.]*\bLOCK\.)/;
const CLOCK = /\b(?:(?:now|transaction_timestamp)\s*\(|current_time(?:stamp)?\b|localtime(?:stamp)?\b)/;

/** Says why a read cannot run in any held transaction, or returns null. */
function describeTrait(code: Code, read: QueryStep): string | null {
  const { database } = code.context.service;
  if (database === 'mongodb') return null;
  const parts = listSqlParts(code, read);
  const has = (pattern: RegExp): boolean => parts.some((part) => pattern.test(part));
  if (has(LOCKING_CLAUSE) || LOCKING_CALL.test(read.node.getText())) return 'locks rows';
  if (has(/^\s*(?:un)?listen\b/)) return 'needs a connection of its own';
  if (database === 'postgresql' && has(CLOCK)) return 'reads the time, which stands still in a transaction';
  const name = findUnknownFunction(parts);
  return name === undefined ? null : `calls the function '${name}', which may write or lock`;
}

/** Sequelize opens a transaction for this call, which reads first, and writes only if it finds nothing. */
export function findsOrCreates({ orm, node }: QueryStep): boolean {
  return orm.findOrCreate !== undefined && node.getText().includes(orm.findOrCreate);
}

/** True if TypeORM or MikroORM may open a transaction for a write. The runtime skips that for one row without hooks. */
function mayOpenTransaction(state: ScopeState, write: QueryStep): boolean {
  const { orm, node, frame } = write;
  const method = ts.isCallExpression(node) ? methodOf(node) : '';
  if (orm.hasUnitOfWork === true) return /flush$/i.test(method);
  if (orm.wrapsCompound !== true || !ts.isCallExpression(node)) return false;
  if (method !== 'save') return orm.compound?.test(method) === true;
  const isList = (given: ts.Expression): boolean =>
    /^\[|\.(?:map|filter|find|findBy)\(/.test(follow(state.code, { node: given, frame }).node.getText()) ||
    /^[\w$.]+[^su]s$/.test(given.getText());
  return (
    node.arguments.some(isList) ||
    listWriteHooks(state, write).length > 0 ||
    isInSources(state.code, /\bcascade\s*:|\bManyToMany\b|\bmany-to-many\b/)
  );
}

/** The libraries whose calls each send the one statement that the code has written. */
const ONE_STATEMENT = /^(?:pg|mysql2|mariadb|knex|kysely|drizzle)$/;

const STRICT_DEFAULT = /\bdefault_transaction_isolation\b|\bSESSION CHARACTERISTICS\b/i;

/**
 * Tells whether the write's transaction has a snapshot when `read` begins. On MySQL, the first read takes one, unless the
 * runtime has begun the transaction and could choose READ COMMITTED.
 */
function findSnapshot(
  state: ScopeState,
  write: QueryStep,
  earlierReads: readonly QueryStep[],
  read: QueryStep,
): 'certain' | 'possible' | 'none' {
  const { code, steps } = state;
  if (code.context.service.database === 'postgresql') return isInSources(code, STRICT_DEFAULT) ? 'possible' : 'none';
  if (!isOnMysql(code)) return 'none';
  const isOwn = isUndoneWith(state, write, write);
  if (findsOrCreates(write)) return 'certain';
  const readsRows = listSqlParts(code, write).some((part) => /\b(?:select|join)\b/.test(part));
  if (!isOwn && !readsRows && !mayOpenTransaction(state, write)) return 'none';
  const inside = indexOf(steps).queries.all.filter(
    (each) =>
      each.action === 'read' &&
      (precedes(steps, each, write) ? isUndoneWith(state, each, write) : isUndoneWith(state, write, each)),
  );
  const before = [...inside, ...earlierReads];
  if (before.some((each) => runsWith(each, read))) return 'certain';
  const isExact = ONE_STATEMENT.test(write.orm.id) && before.length === 0 && !isRepeated(write, read);
  return isExact ? 'none' : 'possible';
}

function isRepeated(write: QueryStep, read: QueryStep): boolean {
  const runsOnce = ({ frame, node }: Level): boolean =>
    ts.isForOfStatement(node) && isUnder(read, { frame, node: node.expression });
  return loopsAround(read).some((loop) => !isInLoop(write, loop) && !runsOnce(loop));
}

/** The reads of a hold take turns on one connection. */
function isOneOfMany(write: QueryStep, read: QueryStep, reads: readonly QueryStep[]): boolean {
  const startsWithAnother = levelsOf(read).some((level) =>
    ancestorsOf(level)
      .filter(ts.isArrayLiteralExpression)
      .some((list) =>
        reads.some((other) => {
          const node = isUnder(other, level) ? undefined : nodeIn(other, level.frame);
          return node !== undefined && node !== null && isInside(node, list) && !isAwaitedIn(node, list);
        }),
      ),
  );
  return startsWithAnother || isRepeated(write, read);
}

function isAwaitedIn(node: ts.Node, list: ts.Node): boolean {
  return ts.findAncestor(node, (each) => (each === list ? 'quit' : ts.isAwaitExpression(each))) !== undefined;
}

/** The runtime commits a held write before a transaction, which then has to write something to commit with the event. */
export function findEmptyTransaction(state: ScopeState, { step }: Send): WeakSpot | undefined {
  const { steps } = state;
  const { controls, writes } = indexOf(steps);
  const earlier = writes.before(step).filter((write) => precedes(steps, write, step));
  const openers = [
    ...controls.before(step).filter(({ action }) => action === 'transaction'),
    ...earlier.filter((write) => findsOrCreates(write) && !isUndoneWith(state, write, write)),
  ];
  const level = openers.find((opener) => {
    const isBefore = (write: QueryStep): boolean =>
      precedes(steps, write, opener) && !isUnder(write, opener) && !isUndoneWith(state, write, opener);
    const later = earlier.filter((write) => isUnder(write, opener) || precedes(steps, opener, write));
    const certain = later.filter((write) => !findsOrCreates(write));
    return (
      precedes(steps, opener, step) &&
      earlier.some(isBefore) &&
      !certain.some((write) => runsWith(write, opener, certain) || runsWith(write, step, certain))
    );
  });
  if (level === undefined) return undefined;
  const cause = `The earlier write commits before the transaction of ${describe(level.node)}, which may write nothing.`;
  return { level, cause, isCertain: false };
}

/** Finds a statement between a write and its send that no scope can hold, such as DDL on MySQL. To a rewrite, it is an obstacle. */
export function findUnheldQuery(
  { code, verdict }: ScopeState,
  { step, isInTransaction }: Send,
  lastWrites: readonly QueryStep[],
  unclear: readonly Level[],
): WeakSpot | undefined {
  if (isInTransaction || code.context.service.database === 'mongodb') return undefined;
  const isUnsupported = ({ node }: Level): boolean => verdict.hasRefused('query-unsupported', node);
  const level = unclear.find(
    (call) => isUnsupported(call) && endsBefore(call, step) && lastWrites.some((write) => endsBefore(write, call)),
  );
  return level && { level, cause: `A scope cannot keep ${describe(level.node)} in its transaction.`, isCertain: false };
}
