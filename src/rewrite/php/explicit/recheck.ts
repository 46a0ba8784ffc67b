/** Checks the handlers that were rewritten to the explicit form, for later edits that a rewrite would have refused. */
import type { Handler } from '../../../core/finding.js';
import { fieldOf, lineOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { hasSymfonyCode } from '../../../outbox-code/common/php-application.js';
import { contextFor, type RewriteInput } from '../../engine/context.js';
import type { FaultCause, ScopeFault } from '../../engine/scope-faults.js';
import type { UndoRecord } from '../../engine/undo-records.js';
import {
  argumentsOf,
  contains,
  describe,
  findAll,
  isCall,
  nameOf,
  ofType,
  spanOf,
  type Located,
} from '../reading/source/nodes.js';
import { PhpCode } from '../reading/trace/code.js';
import { mayLoadCollection } from '../reading/trace/collections.js';
import { findFlushObserver } from '../reading/trace/observing-bundles.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import { levelsOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import { traceBody, traceFlushListeners } from '../reading/trace/traces.js';
import { findVarying } from './dispatches.js';
import { breaksAfterDeadlock, findInsertIdReader } from './mysql.js';
import { findEarlyFailure, findEarlyListenersCall, staysInProcess } from './surroundings.js';

/** Only its record tells whether the rewrite has added a transaction, where the flush committed at once before. */
export function recheckExplicitForm(
  input: RewriteInput,
  { name, file: path }: UndoRecord,
  addsTransaction: boolean,
): readonly ScopeFault[] {
  const code = new PhpCode(contextFor(input, path, {}));
  const file = code.project.file(path);
  if (file === null) return [];
  const method = findAll([file.root], ofType('method_declaration')).find((each) =>
    name.endsWith(`.${nameOf(file, each)}`),
  );
  if (method === undefined) return [];
  const span = spanOf({ file, node: method });
  const handler: Handler = { name, file: path, line: lineOf(file, method.start), entry: 'unknown', span };
  const toFault = (cause: FaultCause, node: PhpNode, description: string | null): readonly ScopeFault[] =>
    description === null
      ? []
      : [{ cause, handler, culprit: { file: path, line: lineOf(file, node.start), description } }];
  const findCalls = (pattern: RegExp): readonly PhpNode[] =>
    findAll([method], (each) => isCall(each) && pattern.test(nameOf(file, each)));
  const stores = findOutboxCalls({ file, node: method }, /^store(?:ForRelay)?$/);
  const [store] = stores;
  const [unfitStamps] = stores.flatMap((node) =>
    toFault('unfit-patch', node, describeUnfitStamps({ file, node }, findCalls(/^dispatch$/))),
  );
  if (unfitStamps !== undefined) return [unfitStamps];
  const idRead = findCalls(/^lastInsertId$/).find(({ start }) => code.isOnMysql && start > (store?.end ?? Infinity));
  if (idRead !== undefined)
    return toFault('unfit-patch', idRead, "Its 'store' resets what 'lastInsertId()' then reads.");
  if (store !== undefined && code.isOnMysql) {
    const isEarlier = (level: Level): boolean =>
      level.file === file && contains({ start: method.start, end: store.start }, level.node);
    const earlier = traceBody(code, { file, node: method }).filter((step) => levelsOf(step).some(isEarlier));
    const reader = findInsertIdReader(code, earlier);
    if (reader !== undefined)
      return toFault('unfit-patch', store, `Its 'store' resets the 'lastInsertId()' that '${reader}' may read.`);
  }
  const [transaction] = addsTransaction ? findCalls(/^(?:wrapInTransaction|transactional)$/) : [];
  if (transaction === undefined) return [];
  const observer = findFlushObserver(code);
  // The rewrite for `doctrine://` asks about the calls of the project's own listeners.
  const call =
    observer === null ? store && describeListenersCall(code, { file, node: method }) : `a listener of ${observer}`;
  if (call != null) return toFault('observed-flush', transaction, call);
  const opener = { file, node: transaction };
  const isJoined = (level: Level): boolean => level.file === file && contains(transaction, level.node);
  const load = traceBody(code, { file, node: method }).find(
    (step) => step.kind === 'read' && mayLoadCollection(step.node) && levelsOf(step).some(isJoined),
  );
  if (load !== undefined)
    return toFault('unfit-patch', transaction, `${describe(load)} misses the rows of concurrent transactions.`);
  return toFault('unfit-patch', transaction, describeUnfitTransaction(code, opener));
}

function describeUnfitStamps({ file, node }: Located, dispatches: readonly PhpNode[]): string | null {
  const [message, stamps] = argumentsOf(node).filter((each) => fieldOf(each, 'name') === undefined);
  const dispatch = dispatches.find(
    (each) => each.start > node.end && sourceOf(file, argumentsOf(each)[0]) === sourceOf(file, message),
  );
  if (dispatch === undefined) return null;
  const varying = stamps && findVarying({ file, node: stamps });
  if (varying !== undefined) return `${describe(varying)} runs for its 'store' and again for its dispatch.`;
  const postpones = (call: PhpNode): boolean => sourceOf(file, call).includes('DispatchAfterCurrentBusStamp');
  return postpones(dispatch) && !postpones(node)
    ? "Its added 'DispatchAfterCurrentBusStamp' lets later messages overtake this one."
    : null;
}

function describeListenersCall(code: PhpCode, handler: Located): string | null {
  const isNoticed = (step: TraceStep): boolean => /^(?:throw|read)$/.test(step.kind) || !staysInProcess(code, step);
  const late = traceFlushListeners(code, handler).find(isNoticed);
  const call = late ?? findEarlyListenersCall(code, false);
  return call === undefined ? null : describe(call);
}

function describeUnfitTransaction(code: PhpCode, { file, node }: Located): string | null {
  const { workspace, service } = code.context;
  if (breaksAfterDeadlock(code) && !hasSymfonyCode(workspace, service, 'outbox'))
    return 'One deadlock in its transaction breaks the connection for the rest of the process. Set up the outbox first.';
  const failure = nameOf(file, node) === 'wrapInTransaction' ? findEarlyFailure(code) : undefined;
  if (failure === undefined) return null;
  return `If ${describe(failure)} fails the flush before it writes, its 'wrapInTransaction' closes the entity manager.`;
}
