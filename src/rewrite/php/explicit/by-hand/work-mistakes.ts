/** Applies the rules of a ready patch to the work that a patch by hand has left between its commit and its dispatch. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  findAll,
  isMethodCall,
  nameOf,
  ofType,
  type Located,
} from '../../reading/source/nodes.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { traceBody } from '../../reading/trace/traces.js';
import { findAssigned } from './changes.js';
import { findLostConditions, listConditions } from './last-commit.js';
import { findTransaction, type Mistake } from './transaction.js';
import { findObstacleIn, isLogging, MOVE_WORK } from './work.js';

export function findWorkMistakes(
  code: PhpCode,
  store: Located,
  method: Located,
  dispatch: PhpNode,
): readonly Mistake[] {
  const { file, node } = store;
  const message = sourceOf(file, argumentValues(node)[0]);
  const assignment = findAll([method.node], ofType('assignment_expression')).findLast(
    (each) => each.end <= node.start && sourceOf(file, fieldOf(each, 'left')) === message,
  );
  const value = assignment && fieldOf(assignment, 'right');
  const lost = findLostConditions(code, store, method, sourceOf(file, value));
  const transaction = findTransaction(code, store, method);
  if (transaction === undefined) return lost;
  // What was computed before the transaction was computed before the work in the original, too.
  const built = [value ?? [], listConditions(node, method.node)].flat().filter((each) => contains(transaction, each));
  const trace = { code, steps: traceBody(code, method) };
  const between = ancestorsOf(dispatch, method.node)
    .flatMap(({ type, children }) => (type === 'compound_statement' ? children : []))
    .filter(({ start, end }) => start >= transaction.end && end <= dispatch.start)
    .filter((each) => !isLogging({ file, node: each }));
  const dispatched = sourceOf(file, argumentValues(dispatch)[0]);
  const mistakes = between.flatMap((statement): Mistake | [] => {
    const work = { file, node: statement };
    if (changesMessage(work, dispatched))
      return {
        cause: 'other-dispatch',
        node: statement,
        problem: `${describe(work)} may change the message after 'store', so recovery would send another than the dispatch.`,
        fix: "Finish the message before 'store'.",
      };
    const { problem } = findObstacleIn(trace, work, built) ?? {};
    return problem === undefined ? [] : { cause: 'other-dispatch', node: statement, problem, fix: MOVE_WORK };
  });
  return [...lost, ...mistakes];
}

/** Whether a statement assigns a property of a variable, or calls a setter of it. */
function changesMessage({ file, node }: Located, name: string): boolean {
  const setters = findAll([node], (each) => isMethodCall(each) && /^(?:set|add)/.test(nameOf(file, each)));
  return [...findAssigned([node]), ...setters].some((each) => sourceOf(file, each).startsWith(`${name}->`));
}
