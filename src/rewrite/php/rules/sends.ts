import { childrenOfType, fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { ask, type ScopePlan } from './plan-state.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  findAll,
  isCall,
  nameOf,
  type Located,
} from '../source/nodes.js';
import {
  levelsOf,
  rethrows,
  rootOf,
  closuresAround,
  triesAround,
  swallowersOf,
  type Level,
  type Step,
} from '../trace/steps.js';
import { withoutEnvelope } from '../trace/types.js';
import { isToOwnDatabase } from './own-database.js';
import { failureAround, outlivesFailure } from './throws.js';
import { PHP_GO_ON, mixedSendsText, skippedReactionText } from '../../engine/questions/sends.js';

export const SEND_ERRORS =
  /^(?:Throwable|Exception|RuntimeException|ExceptionInterface|\w*(?:Transport|Messenger|AMQP|Redis)\w*)$/i;

/** Checks what changes when the sends wait for the commit. Returns whether their errors have to be logged, not thrown. */
export function checkSends(plan: ScopePlan): boolean {
  const all = plan.steps.filter(({ kind }) => kind === 'publish');
  const publishes = all.filter((step) => !isToOwnDatabase(plan, step));
  for (const step of all) {
    checkFailurePath(plan, step);
    if (publishes.includes(step)) checkResult(plan, step);
    else if (!plan.code.isOnMysql && swallowersOf(step, SEND_ERRORS).length > 0)
      plan.verdict.notes.add(
        `If the database refuses the message of ${describe(step)}, the writes are now rolled back and an error is thrown, despite the 'catch' around it.`,
      );
    checkClosures(plan, step);
    checkLaterChange(plan, step);
  }
  const caught = publishes.filter((step) => checkCatch(plan, step));
  const [first] = caught;
  const uncaught = publishes.find((step) => !caught.includes(step));
  if (first === undefined) return false;
  if (uncaught !== undefined)
    ask(plan, ['send'], { text: mixedSendsText(describe(first), describe(uncaught)), choices: [PHP_GO_ON] });
  plan.verdict.notes.add(
    `A failed send no longer reaches the 'catch' around ${describe(first)}. The outbox logs it, and the relay sends the stored copy.`,
  );
  return true;
}

/** Messenger serializes such a message when the handler has ended. A scope does so at the dispatch. */
export function checkLaterChange({ verdict }: ScopePlan, step: Step): void {
  if (!sourceOf(step.file, step.frame.fn).includes('DispatchAfterCurrentBusStamp')) return;
  for (const { file, node, frame } of levelsOf(step)) {
    const [argument] = argumentValues(node);
    const message = argument === undefined ? '' : sourceOf(file, withoutEnvelope({ file, node: argument }));
    const changes = (each: PhpNode): boolean =>
      each.start >= node.end &&
      sourceOf(file, fieldOf(each, 'object')) === message &&
      (each.field === 'left' ||
        each.parent?.field === 'left' ||
        (isCall(each) && useOf({ file, node: each }) === 'discarded'));
    const [change] = message.startsWith('$') ? findAll([frame.fn], changes) : [];
    if (change !== undefined)
      verdict.refuse(
        'message-changed-behind',
        `${describe({ file, node: change })} changes a message that Messenger has not sent yet, and the stored one would lack the change. Move it before the dispatch.`,
      );
  }
}

/** A message that announces a failure would be dropped with the rollback. */
function checkFailurePath(plan: ScopePlan, step: Step): void {
  const { verdict, partial } = plan;
  const clause = failureAround(step);
  if (clause === undefined || (partial?.keeps === true && outlivesFailure(plan, step))) return;
  if (clause.node.type === 'catch_clause')
    verdict.refuse(
      'publish-in-catch',
      `${describe(step)} announces a failure, which then rolls the transaction back with the message. Publish it in a caller.`,
    );
  else
    verdict.refuse(
      'publish-in-finally',
      `${describe(step)} is in a 'finally'. After a failure it would be rolled back, and not sent as today. Publish it in a caller.`,
    );
}

/** The envelope that a dispatch returns in a scope has not been to the broker. */
export function checkResult({ verdict }: ScopePlan, step: Step): void {
  for (const level of levelsOf(step).toReversed()) {
    const use = useOf(level);
    if (use === 'returned') continue;
    if (use === 'read' && /\b(?:TransportMessageIdStamp|RedisReceivedStamp)\b/.test(level.file.text))
      verdict.refuse(
        'publish-result-used',
        `The result of ${describe(level)} is read, and has no id from the broker before the commit. Use its 'EventIdStamp', and add the scope by hand.`,
      );
    return;
  }
}

export function useOf({ node }: Located): 'discarded' | 'returned' | 'read' {
  const type = node.parent?.type;
  if (type === 'expression_statement') return 'discarded';
  return type === 'return_statement' || type === 'arrow_function' ? 'returned' : 'read';
}

const RUNS_LATER = /^(?:addListener|register_shutdown_function|setCallback|defer|then|on[A-Z]\w*)$/;

export function checkClosures({ verdict, region }: ScopePlan, step: Step): void {
  const inside = closuresAround(step).filter((closure) => contains(region, rootOf(closure).node));
  const later = inside.find(({ file, node }) => {
    const call = node.parent?.type === 'argument' ? node.parent.parent?.parent : null;
    return call != null && (RUNS_LATER.test(nameOf(file, call)) || /^new \S*Streamed/.test(sourceOf(file, call)));
  });
  if (later !== undefined)
    verdict.refuse(
      'publish-in-closure',
      `${describe(step)} is in a callback that runs after the scope has ended. Publish it directly: the scope waits for the commit.`,
    );
}

/** Returns whether a `catch` in the region takes a failed send today. */
function checkCatch(plan: ScopePlan, step: Step): boolean {
  const [clause] = swallowersOf(step, SEND_ERRORS);
  const reacting = [...(clause === undefined ? [] : [clause]), ...compensationsOf(step)].find(doesMoreThanLog);
  if (reacting !== undefined)
    ask(plan, ['send'], { text: skippedReactionText(describe(reacting), describe(step)), choices: [PHP_GO_ON] });
  return clause !== undefined;
}

/** The catches that name the broker's errors, act and throw again. */
function compensationsOf(step: Step): readonly Level[] {
  return triesAround(step).flatMap((level) =>
    childrenOfType(level.node, 'catch_clause')
      .filter((node) => /Transport|AMQP/i.test(sourceOf(level.file, fieldOf(node, 'type'))) && rethrows(node))
      .filter((node) => !ancestorsOf(step.node).includes(node))
      .map((node) => ({ ...level, node })),
  );
}

const LOGGING =
  /^(?:\$(?:this->)?\w*(?:log\w*|output|io)\??->|\\?error_log\(|(?:\\?Sentry\\)?capture\w+\(|continue;|\+\+\$\w+;|\$\w+\+\+;)/i;

export function doesMoreThanLog({ file, node }: Located): boolean {
  return (fieldOf(node, 'body')?.children ?? []).some((statement) => !LOGGING.test(sourceOf(file, statement)));
}
