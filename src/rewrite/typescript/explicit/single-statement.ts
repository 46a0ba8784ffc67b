/**
 * A transaction that we add must cause no error that the bare statement would not have had. On MySQL it meets deadlocks
 * and snapshot conflicts, and MikroORM's entity manager has one transaction at a time. There the runtime runs the work
 * again, or on a fork, which is safe only for one statement that leaves nothing in memory.
 */
import { factsOf } from '../../../adapters/orms.js';
import { ts } from '../../../core/typescript.js';
import { findIn, unwrap } from '../../../editing/ast.js';
import { isTestFile } from '../../../editing/project.js';
import { filesIn } from '../../../workspace/workspace.js';
import { findChain, isInvocation, type Chain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { oncePerService } from '../reading/code/sources.js';
import type { QueryStep } from '../reading/code/steps.js';
import { isModel } from '../reading/queries/models.js';
import { isOnMysql } from '../reading/queries/queries.js';
import { textOf } from '../reading/queries/row-changes.js';
import { endsOf, keyOf } from '../reading/values/origins.js';

const PRISMA_NESTED = /^(?:create(?:Many)?|connect(?:OrCreate)?|disconnect|upsert|(?:update|delete)(?:Many)?)$/;
/** These bypass the unit of work. */
const MIKRO_ORM_NATIVE = /^(?:insert(?:Many)?|native(?:Insert|Update|Delete)|execute)$/;

const RETRY_OPTION = /\bretry['"]?\s*[:,}]/;
const RETRY_SETTINGS = /\bretry['"]?\s*[:=]\s*\{[^}]*\b(?:match|max)\b/;
const SEQUELIZE_SETTINGS = /\bnew Sequelize\b|\bSequelizeModule\.forRoot|\bdialect\b/;

/** True if a new transaction needs the option `singleStatement`. */
export function needsSingleStatement(code: Code, orm: string): boolean {
  return isOnMysql(code) || factsOf(orm).hasUnitOfWork === true;
}

export function isSingleStatement(code: Code, { node }: QueryStep): boolean {
  const chain = isInvocation(node) ? findChain(code, node) : null;
  if (chain === null || /;\s*(?:INSERT|UPDATE|DELETE|REPLACE)\b/i.test(textOf(code, node))) return false;
  const { compound, hasUnitOfWork } = chain.orm;
  if (compound !== undefined) return !chain.links.some(({ method }) => compound.test(method));
  if (hasUnitOfWork === true) return isNative(code, chain);
  switch (chain.orm.id) {
    case 'sequelize':
      return isModel(code, chain.receiver) && !/\bindividualHooks\b/.test(node.getText());
    case 'prisma':
      return !hasNestedWrite(code, chain);
    default:
      return true;
  }
}

function listArguments({ links }: Chain): readonly ts.Expression[] {
  const { node } = links.at(-1) ?? links[0];
  return ts.isCallExpression(node) ? node.arguments : [];
}

function hasNestedWrite(code: Code, chain: Chain): boolean {
  const isNested = (node: ts.Node): boolean => ts.isObjectLiteralElementLike(node) && PRISMA_NESTED.test(keyOf(node));
  return listArguments(chain)
    .flatMap((each) => endsOf(code, each))
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => [...properties])
    .flatMap((each) => endsOf(code, ts.isPropertyAssignment(each) ? each.initializer : (each.name ?? each)))
    .some((value) => findIn(value, isNested) !== undefined);
}

/** An insert that is given an entity also takes it out of the unit of work, which a fork cannot do. */
function isNative(code: Code, chain: Chain): boolean {
  const { method } = chain.links.at(-1) ?? chain.links[0];
  if (!MIKRO_ORM_NATIVE.test(method)) return false;
  const [, rows] = listArguments(chain);
  return !/insert/i.test(method) || (rows !== undefined && isPlainData(code, rows));
}

function isPlainData(code: Code, value: ts.Expression): boolean {
  return endsOf(code, value).every((end) => {
    if (ts.isArrayLiteralExpression(end)) return end.elements.every((each) => isPlainData(code, each));
    const [mapper] = ts.isCallExpression(end) && end.expression.getText().endsWith('.map') ? end.arguments : [];
    const mapped =
      mapper !== undefined && ts.isArrowFunction(mapper) && ts.isExpression(mapper.body) ? mapper.body : null;
    return ts.isObjectLiteralExpression(mapped === null ? end : unwrap(mapped));
  });
}

/**
 * Returns the file that sets Sequelize's option `retry` for a write, or null. It repeats a statement on its connection,
 * which cannot work in a transaction that the first error has ended.
 */
export function findSequelizeRetry(code: Code, write: ts.Node): string | null {
  return RETRY_OPTION.test(write.getText()) ? write.getSourceFile().fileName : findRetrySettings(code, null);
}

/** The settings are often in a file of the migration tool, or in JSON. */
const findRetrySettings = oncePerService(({ context, project }, _: null): string | null => {
  const setsRetry = (file: string): boolean => {
    const text = /\.[cm]?[jt]s$|config.*\.json$/.test(file) && !isTestFile(file) ? (project.text(file) ?? '') : '';
    return RETRY_SETTINGS.test(text) || (RETRY_OPTION.test(text) && SEQUELIZE_SETTINGS.test(text));
  };
  const { workspace, service } = context;
  return filesIn(workspace, service.root).find((file) => !file.startsWith(service.outbox) && setsRetry(file)) ?? null;
});
