/**
 * Opens a new TypeORM transaction, `dataSource.transaction(async (manager) => { … })`, and binds queries to its
 * manager.
 */
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { unwrap } from '../../../../editing/ast.js';
import { findVariable, freeName, takenNames } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { Code } from '../../reading/code/code.js';
import { describe, rangeOf, type QueryStep } from '../../reading/code/steps.js';
import { rootOf } from '../../rules/client-rules.js';
import { enlist, type Binder } from './bind.js';
import { HandDown } from './hand-down.js';
import { findOwner, type EditedFunction } from './owner.js';

/** How a transaction is opened, and what `store` or the inbox gets in it. */
export interface Opened {
  /** The expression that opens it. */
  readonly owner: string;
  /** The text up to the callback's body: `dataSource.transaction(async (manager) => {`. */
  readonly opening: string;
  readonly manager: string;
  readonly followUps: readonly string[];
}

/** Finds what opens a transaction around some nodes, and sends their queries through its manager. */
export function openTransaction(
  code: EditedFunction,
  nodes: readonly ts.Node[],
  queries: readonly QueryStep[],
): Opened {
  const { edits, fn, context } = code;
  guardOneOrigin(code, queries);
  const manager = freeName(['manager', 'entityManager', 'transactionManager'], takenNames(fn));
  const { expression: owner, followUps } = findOwner(code, nodes);
  const binder: Binder = {
    repository: (receiver) => `${manager}.withRepository(${receiver.getText()})`,
    customRepository: (receiver) => `${manager}.getRepository(${receiver.getText()}.target)`,
    manager: () => manager,
  };
  const handDown = new HandDown(edits, context);
  enlist({ edits, context, roots: nodes, binder, handDown: (call) => handDown.pass(call, manager) });
  return { owner, opening: `${owner}.transaction(async (${manager}) => {`, manager, followUps };
}

/**
 * Refuses queries that may run in different transactions today, since all will get one manager. A manager or repository
 * that a caller passes in may have a transaction already, which no query must leave or enter.
 */
function guardOneOrigin({ fn, context }: EditedFunction, queries: readonly QueryStep[]): void {
  const isChoice = (node: ts.Node): boolean => ts.isBinaryExpression(node) || ts.isConditionalExpression(node);
  const chosen = queries.find(({ root, frame }) => frame.parent === null && isChoice(unwrap(root)));
  if (chosen !== undefined)
    refuse(
      'transaction-handed-in',
      `${describe(chosen.root)} is one of several managers or repositories. Put it into a constant first.`,
    );
  const roots = queries.map((query) => rootOf(new Code(context), query));
  const isHanded = (root: ts.Expression): boolean => {
    const variable = findVariable(root, /^[\w$]*/.exec(root.getText())?.[0] ?? '');
    const isLocal = (node: ts.Node | null): boolean => node !== null && isWithin(rangeOf(node), rangeOf(fn));
    return isLocal(isChoice(root) ? root : variable);
  };
  const handed = roots.find(isHanded);
  const other = roots.find((root) => root.getText() !== handed?.getText());
  if (handed !== undefined && other !== undefined)
    refuse(
      'transaction-handed-in',
      `${describe(handed)} may come from the caller, in a transaction, and ${describe(other)} may not. Send all queries through the same manager.`,
    );
}
