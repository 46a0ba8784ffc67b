/** Finds the settings of a database library under which a write acts otherwise in a transaction that we add. */
import { factsOf } from '../../../adapters/orms.js';
import { ts } from '../../../core/typescript.js';
import { findIn } from '../../../editing/ast.js';
import { filesIn } from '../../../workspace/workspace.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { oncePerService, sourcesWith } from '../reading/code/sources.js';
import { describe } from '../reading/code/steps.js';
import { findDefaultIsolation } from '../reading/queries/typeorm-transactions.js';
import { mayTimeOut } from '../sending/outside.js';
import { findSequelizeRetry } from './single-statement.js';

const OBJECTION_CALLBACKS = /^(?:onError|runBefore|runAfter)$/;
const OWN_BUILDER = /\bextends\s+[\w.]*QueryBuilder\b/;
const POOL_WRAPPER = /(?:pool|db|database|client|\bpg)\w*(?: as \w+\))?\.(?:query|execute)\s*=[^=]/i;
const TYPEORM_SUBSCRIBERS = /\b(?:before|after)Transaction(?:Start|Commit|Rollback)\b/;

/** Says what is in the way, as a sentence, or returns null. */
export function describeUnfitSetting(code: Code, orm: string, write: ts.Node): string | null {
  const name = describe(write);
  const { rebinding, compound, wrapsCompound } = factsOf(orm);
  const findCall = (methods: RegExp | undefined): ts.Node | undefined =>
    findIn(write, (node) => ts.isCallExpression(node) && methods?.test(methodOf(node)) === true);
  const retry = orm === 'sequelize' ? findSequelizeRetry(code, write) : null;
  if (retry !== null) return `'${retry}' sets Sequelize's 'retry', which cannot repeat ${name} in a transaction.`;
  // The ROLLBACK waits behind such a statement. If it times out too, an ORM returns the open transaction to its pool.
  if (code.context.service.database !== 'mongodb' && mayTimeOut(code, { node: write }))
    return `The client may time ${name} out, and could then not end its transaction.`;
  if (findCall(rebinding) !== undefined) return `${name} may choose its own transaction or connection.`;
  if (/^(?:knex|objection)$/.test(orm)) {
    if (findCall(OBJECTION_CALLBACKS) !== undefined) return `A callback of ${name} would run inside the transaction.`;
    const [running] = [
      ...sourcesWith(code, OWN_BUILDER).filter(({ text }) => /\b(?:onError|runBefore|runAfter|execute)\(/.test(text)),
      ...(findCall(/AndFetch|Graph/) === undefined ? [] : sourcesWith(code, /\b(?:before|after)Find\s*\(/)),
    ];
    if (running !== undefined) return `Code in '${running.file}' may run inside ${name}, without its transaction.`;
  }
  const [wrapping] = /^(?:pg|mysql2?|drizzle)$/.test(orm) ? sourcesWith(code, POOL_WRAPPER) : [];
  if (wrapping !== undefined) return `'${wrapping.file}' wraps the pool's queries, which ${name} would bypass.`;
  const schema =
    orm === 'mongoose' ? sourcesWith(code, /\bwriteConcern\b/).find(({ text }) => /Schema\b/.test(text)) : undefined;
  if (schema !== undefined) return `${name} could lose the write concern of a schema in '${schema.file}'.`;
  const deferring = orm === 'prisma' ? findDeferredConstraint(code, null) : undefined;
  if (deferring !== undefined)
    return `'${deferring}' has a deferred constraint, whose error Prisma does not translate at a commit.`;
  if (wrapsCompound !== true) return null;
  if (/\btransaction\s*:/.test(write.getText())) return `${name} chooses whether it has a transaction.`;
  if (findCall(compound) !== undefined) {
    const level = findDefaultIsolation(code);
    return level === undefined ? null : `${name} would lose ${describe(level)}.`;
  }
  const [source] = sourcesWith(code, TYPEORM_SUBSCRIBERS);
  return source === undefined ? null : `'${source.file}' listens to transactions, and ${name} has none today.`;
}

const findDeferredConstraint = oncePerService(({ context: { workspace, service } }, _: null) =>
  filesIn(workspace, service.root).find(
    (file) => file.endsWith('.sql') && /\bINITIALLY\s+DEFERRED\b/i.test(workspace.read(file) ?? ''),
  ),
);
