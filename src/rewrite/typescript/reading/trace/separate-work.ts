/** Recognises queries that a scope of one write leaves alone, because they run on other connections than those of its pool. */
import { adapters } from '../../../../adapters/registry.js';
import type { Write } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import type { Chain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { isInSources } from '../code/sources.js';
import { isForOtherDatabase } from '../pools/other-databases.js';
import { choosePool, isPassedToJoin, type PoolChoice } from '../pools/pool-choice.js';
import { originOf } from '../values/origins.js';

/** Adapters of stores that no joined pool leads to. */
const OTHER_STORES = /^(?:database-servers|cloud-databases|document-databases|dynamodb(?:-models)?|neo4j)$/;

export function isOtherStore(module: string): boolean {
  return adapters.some(({ name, enablers }) => OTHER_STORES.test(name) && enablers.includes(module));
}

export function isInOtherStore({ receiver }: Write): boolean {
  return isOtherStore(receiver?.module ?? '');
}

/** False if the query may use the joined pool, as that of a second ORM can. */
export function usesOtherPool(code: Code, { orm, receiver }: Chain): boolean {
  const { service } = code.context;
  if (isForOtherDatabase(orm, service)) return true;
  const { chosen, others } = choosePool(code);
  const isJoinKnown = chosen.some(isPassedToJoin) || !isInSources(code, 'joinPool(');
  if (chosen.length === 0 || !isJoinKnown || others.some(isPassedToJoin)) return false;
  const { nodes, isComplete } = originOf(code.withLibraries(), receiver);
  const uses = (pools: PoolChoice['chosen']): boolean => pools.some(({ at }) => nodes.has(at));
  return (
    isComplete &&
    !uses(chosen) &&
    (uses(others) || (orm.id !== service.orm && nodes.some((node) => makesPool(orm, node))))
  );
}

function makesPool({ connection }: Chain['orm'], node: ts.Node): boolean {
  return ts.isCallOrNewExpression(node) && connection?.exec(node.getText())?.index === 0;
}
