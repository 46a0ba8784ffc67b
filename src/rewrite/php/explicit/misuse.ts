/** Finds the calls of `store` that do not protect their handler, whoever wrote them. It reports only what is certain. */
import { platformOf } from '../../../adapters/orms.js';
import type { Finding, Handler } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { Refusal } from '../../../editing/refusal.js';
import { fieldOf, lineOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { resolveServices } from '../../../workspace/services.js';
import { contextFor, type RewriteInput } from '../../engine/context.js';
import type { ScopeFault } from '../../engine/scope-faults.js';
import { Verdict } from '../../engine/verdict.js';
import { findRowWrites } from '../rules/barriers.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  findAll,
  isCall,
  isClosure,
  nameOf,
  ofType,
  spanOf,
  type Located,
} from '../reading/source/nodes.js';
import { classAround, isTestFile } from '../reading/source/project.js';
import { PhpCode } from '../reading/trace/code.js';
import { anchorOf } from '../reading/trace/regions.js';
import { rootOf } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { withoutEnvelope } from '../reading/trace/types.js';
import { methodAround } from '../reading/trace/call-graph.js';
import { hasCallerWithTransaction } from '../rules/callers.js';
import { isImplemented } from '../rules/implementations.js';
import type { Plan } from '../rules/plan-state.js';
import { dropsEnvelope, findStores } from '../reading/trace/store-calls.js';
import { findDispatchMistakes } from './by-hand/dispatch-mistakes.js';
import { findCallsInTransaction, findRunner, findTransaction, type Mistake } from './by-hand/transaction.js';

const MAY_HANDLE_MESSAGES = /#\[[^\]]*AsMessageHandler|\bclass \w+[^{]*Handler/;

export function findMisusedStores(input: RewriteInput): readonly ScopeFault[] {
  return resolveServices(input.workspace, input.config)
    .filter((service) => platformOf(service) === 'symfony')
    .flatMap(({ outbox }) => {
      const context = contextFor(input, `${outbox}/OutboxInterface.php`, {});
      const { project } = new PhpCode(context);
      return project
        .sourcesMentioning('->store')
        .filter(({ path }) => !path.startsWith(`${outbox}/`) && !isTestFile(path))
        .flatMap((file) =>
          findStores({ file, node: file.root }).flatMap((node) => judgeStore(new PhpCode(context), { file, node })),
        );
    });
}

/** Returns the mistakes around one `store`. */
export function judgeStore(code: PhpCode, store: Located): readonly ScopeFault[] {
  const method = methodAround(store);
  if (method === undefined) return [];
  const { file } = store;
  const findings = code.context.analysis.result.findings.filter(({ handler }) => isWithin(spanOf(store), handler.span));
  const handler: Handler = findings[0]?.handler ?? {
    name: `${shortName(classAround(store)?.name ?? '')}.${nameOf(file, method.node)}`,
    file: file.path,
    line: lineOf(file, method.node.start),
    entry: 'unknown',
    span: spanOf(method),
  };
  try {
    const plan = { code, subject: handler, verdict: new Verdict(code.context.answers) };
    return listMistakes(plan, store, method, findings).map(({ node, ...words }) => ({
      ...words,
      handler,
      culprit: { file: file.path, line: lineOf(file, node.start), description: describe({ file, node }) },
    }));
  } catch (error) {
    // There is too much code to trace.
    if (error instanceof Refusal) return [];
    throw error;
  }
}

function listMistakes(plan: Plan, store: Located, method: Located, findings: readonly Finding[]): readonly Mistake[] {
  const { code } = plan;
  const dispatch = findDispatchWithoutId(code, store, method, findings);
  const ofTransaction: readonly Mistake[] = isApartFromWrite(code, store, method)
    ? [
        {
          cause: 'store-outside',
          node: store.node,
          problem: `${describe(store)} is not in the transaction of the write, so a crash can leave one without the other.`,
          fix: "Put the flush and 'store' into one '$outbox->transactional(…)', and dispatch after it.",
        },
      ]
    : findCallsInTransaction(plan, store, method);
  if (dispatch === undefined) return [...ofTransaction, ...findDispatchMistakes(code, store, method)];
  return [
    ...ofTransaction,
    {
      cause: 'id-lost',
      node: dispatch,
      problem: `${describe({ file: store.file, node: dispatch })} does not get the event id of the stored row. Subscribers would get the message twice, under two ids.`,
      fix: "Keep the message in a variable, and pass that same instance to 'store' and to the dispatch. A runtime before 0.11 needs the envelope that 'store' returns.",
    },
  ];
}

/** Whether a method writes, but not in a transaction around the store, and nothing outside it opens one. */
function isApartFromWrite(code: PhpCode, store: Located, method: Located): boolean {
  const { file, node } = store;
  const isConsumer = code.context.analysis.result.subscribers.some(({ span }) => isWithin(spanOf(store), span));
  const hasBusTransaction = [...code.settings.messenger.buses.values()]
    .flat()
    .some((name) => /transaction/i.test(name));
  if (
    hasCallerWithTransaction(code, method) ||
    (hasBusTransaction && (isConsumer || MAY_HANDLE_MESSAGES.test(file.text)))
  )
    return false;
  const steps = traceBody(code, method);
  const writes = findRowWrites(steps).map((step) => rootOf(step).node);
  const around = ancestorsOf(node, method.node);
  const runner = findRunner(code, store, method);
  if (writes.length === 0 || (runner === undefined && around.some(isClosure))) return false;
  if (runner !== undefined)
    return nameOf(file, runner) !== 'wrapInTransaction'
      ? !writes.some((each) => contains(runner, each))
      : !savesInside(runner);
  const own = findTransaction(code, store, method);
  return own === undefined || !writes.some((each) => contains(own, each));

  /** `wrapInTransaction` ends with a flush, which saves whatever no earlier flush has. */
  function savesInside(call: PhpNode): boolean {
    const last = steps.findLast(
      (step) => rootOf(step).node.end <= call.start && /^(?:flush|statement|change)$/.test(step.kind),
    );
    return (
      last === undefined ||
      last.kind === 'change' ||
      steps.some(
        (step) =>
          rootOf(step).node !== call &&
          contains(call, rootOf(step).node) &&
          /^(?:flush|statement|change)$/.test(step.kind),
      )
    );
  }
}

/** Returns a dispatch of the stored message's class, if none of those after the store can have its instance. */
function findDispatchWithoutId(
  code: PhpCode,
  store: Located,
  method: Located,
  findings: readonly Finding[],
): PhpNode | undefined {
  const { file, node } = store;
  const { stored = [] } = code.context.analysis.result;
  const types = stored
    .filter((each) => each.file === file.path && each.line === lineOf(file, node.start))
    .map(({ type }) => type);
  const dispatches = findings
    .filter(({ publish }) =>
      publish.messageClasses?.flatMap(code.project.lineage).some((name) => types.includes(shortName(name))),
    )
    .flatMap(({ publish }) => anchorOf(code, method, publish) ?? [])
    .filter(({ start }) => start >= node.end);
  if (!dropsEnvelope(node)) return undefined;
  const messageOf = (call: PhpNode): PhpNode => withoutEnvelope({ file, node: argumentValues(call)[0] ?? call });
  const isMade = (each: PhpNode): boolean => isCall(each) || each.type === 'clone_expression';
  const isOther = (dispatch: PhpNode): boolean => {
    const message = messageOf(dispatch);
    const name = sourceOf(file, message);
    const assignment = findAll([method.node], ofType('assignment_expression')).findLast(
      (each) => each.start >= node.end && each.end <= dispatch.start && sourceOf(file, fieldOf(each, 'left')) === name,
    );
    const value = assignment && fieldOf(assignment, 'right');
    return isFresh(message) || (value !== undefined && isFresh(value));
  };
  const isFresh = (each: PhpNode): boolean =>
    isMade(each) && (each.type !== 'member_call_expression' || /^with/.test(nameOf(file, each)));
  const isKnown = isImplemented({ code }, 'storeForRelay') && !isFresh(messageOf(node));
  return isKnown && !dispatches.every(isOther) ? undefined : dispatches[0];
}
