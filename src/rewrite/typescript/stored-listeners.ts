/**
 * Plans a handler whose event reaches the broker through a listener that does more than send. The listener's work gets a
 * function of its own, and the handler is planned again, with the call of that function stored. The emit itself is never
 * stored: a replay would run its other listeners too.
 */
import { isStorable, type Finding } from '../../core/finding.js';
import { isWithin } from '../../core/place.js';
import type { FunctionNode } from '../../editing/ast.js';
import type { CodemodContext, HandlerFindings, Planned } from '../engine/codemod.js';
import { planAfterEdits } from '../engine/publish-first.js';
import { countProtected, isMove, isRefused } from '../engine/results.js';
import { questionId } from '../engine/verdict.js';
import { canStoreListener } from './sending/publishers.js';
import { Code, oncePerView } from './reading/code/code.js';
import { fileOf } from './reading/code/steps.js';
import { splitListener, type ListenerSplit } from './writing/edits/listener-split.js';

type Plan = (findings: HandlerFindings, context: CodemodContext) => Planned;

interface Listener extends ListenerSplit {
  readonly fn: FunctionNode;
  /** The id of its question. */
  readonly id: string;
}

/** Returns the result of `plan`, with stored listeners if they protect more. */
export function planWithStoredListeners(findings: HandlerFindings, context: CodemodContext, plan: Plan): Planned {
  const usual = plan(findings, context);
  const { answers } = context;
  const count = countProtected(usual.result, findings);
  if (count === findings.length || isMove(usual.result)) return usual;
  const code = new Code(context, true);
  const listeners = listListeners(code, findings).filter(({ id }) => answers[id] !== 'no');
  const isAnswered = listeners.every(({ id }) => answers[id] === 'yes');
  // A plan that is ready, or whose gap the owner has accepted, is asked nothing more.
  if (listeners.length === 0 || (usual.result.kind === 'edits' && !isAnswered)) return usual;
  const split = isAnswered ? listeners : listAllListeners(code, null);
  const stored = planAfterEdits(toEdits(split), findings, context, plan);
  if (stored === null || isRefused(stored.result) || countProtected(stored.result, findings) <= count) return usual;
  // Only the question may come from the code in which all listeners are split.
  const asksForListener =
    stored.result.kind === 'blocked' &&
    stored.result.questions.some(({ id }) => listeners.some((each) => each.id === id));
  if (isAnswered || asksForListener) return stored;
  return planAfterEdits(toEdits(listeners), findings, context, plan) ?? usual;
}

function toEdits(listeners: readonly Listener[]): Listener['edits'] {
  return listeners.flatMap(({ edits }) => edits);
}

function listListeners(code: Code, findings: readonly Finding[]): readonly Listener[] {
  const all = findings.flatMap(({ publish }) =>
    publish.path.flatMap(({ span }, at) => {
      const emit = code.callAt(span);
      const inner = (publish.path[at + 1] ?? publish).span;
      return (emit === null ? [] : (code.resolved(emit)?.deliveries ?? [])).flatMap(({ destination, listeners }) => {
        const [fn] = listeners.filter((each) => isWithin(inner, each.span)).map((each) => code.functionAt(each.span));
        if (emit === null || fn == null || destination === null || !canStoreListener(code, fn, emit)) return [];
        const split = splitListener(code, fn, destination);
        return split === null ? [] : { ...split, fn, id: questionId('entry', fileOf(fn), split.name) };
      });
    }),
  );
  return all.filter((one, at) => all.findIndex(({ fn, id }) => fn === one.fn || id === one.id) === at);
}

/** A scan asks about many handlers. With the same edits for all of them, it analyses the result only once. */
const listAllListeners = oncePerView((code: Code, _: null) =>
  listListeners(code, code.context.analysis.result.findings.filter(isStorable)),
);
