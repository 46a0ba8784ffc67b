/** Checks queries whose object is known only by its use: nothing shows that they reach the outbox's pool. */
import type { ResolvedCall } from '../../../core/finding.js';
import { adviseNamingPool } from '../../../outbox-code/node/join.js';
import { hasDatabase } from '../../../workspace/joins.js';
import { handleQuestion } from '../../engine/questions/databases.js';
import { questionId } from '../../engine/verdict.js';
import { findChain, isInvocation } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { describe, type QueryStep } from '../reading/code/steps.js';
import { chooseHandle, findSourceOfCall, onlyRunsSql, suggestPool } from '../reading/pools/handle-choice.js';
import { choosePool } from '../reading/pools/pool-choice.js';
import type { PlanState } from './plan-state.js';

/** Returns the first call of a query, if only its use shows what its object is. */
function findCallByUse(code: Code, { node }: QueryStep): ResolvedCall | undefined {
  const call = isInvocation(node) ? findChain(code, node)?.links[0].call : undefined;
  return call?.receiver?.usedAs === undefined ? undefined : call;
}

/** True if a query's object may be a wrapper, on which no transaction can be opened. */
export function isOnWrapper(code: Code, query: QueryStep): boolean {
  const call = findCallByUse(code, query);
  if (call === undefined || !onlyRunsSql(call)) return false;
  const [source, chosen] = [findSourceOfCall(code, call), chooseHandle(code, null)];
  return typeof chosen === 'string' || !chosen.some(({ key, path }) => key === source?.key && path === source.path);
}

export function describeMissingPool(code: Code): string {
  const { name } = code.context.service;
  return `The pool of '${name}' was not found, so its writes cannot share a transaction with their events. ${adviseNamingPool(name, suggestPool(code))}.`;
}

export function checkHandles({ code, verdict }: PlanState, queries: readonly QueryStep[]): void {
  const { workspace, service } = code.context;
  for (const query of queries) {
    const call = findCallByUse(code, query);
    const madeBy = call?.receiver?.usedAs?.package ?? null;
    if (call === undefined) continue;
    if (!hasDatabase(workspace, service)) return verdict.refuse('no-data-source', describeMissingPool(code));
    // The other rules on connections cover a client of the project's own.
    if (madeBy === null && !onlyRunsSql(call)) continue;
    const chosen = chooseHandle(code, null);
    const source = findSourceOfCall(code, call);
    const isChosen = typeof chosen !== 'string' && chosen.some(({ key }) => key === source?.key);
    const { chosen: made, others } = choosePool(code);
    // The project's one pool is the only one that a value of its own can be.
    if (madeBy === null && made.length > 0 && others.length === 0) continue;
    if (isChosen && made.length === 0) continue;
    const origin = madeBy === null ? 'whose origin is not known' : `that '${madeBy}' makes`;
    verdict.decide({
      id: questionId('database', service.name, madeBy ?? query.root.getText().replace('this.', '')),
      ...handleQuestion({ query: describe(query.node), origin }),
    });
  }
}
