import type { Finding } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { ts } from '../../core/typescript.js';
import type { FunctionNode } from '../source/ast.js';
import type { Code } from './code.js';
import type { ScopeEdits } from './scope-edits.js';
import type { Region } from './span.js';
import { fileOf, isPublish, isWrite, sharesLoop, type Step } from './trace.js';
import { questionId, type Verdict } from './verdict.js';

/** What the rules of one rewrite work on. */
export interface PlanState {
  readonly code: Code;
  /** The handler or subscriber. */
  readonly subject: { readonly file: string; readonly name: string; readonly span: Span };
  /** The dual writes in the span. */
  readonly findings: readonly Finding[];
  /** The function that gets the scope: the handler, or a caller whose transaction it runs in. */
  readonly host: FunctionNode;
  /** In a subscriber's scope the transaction is open from the start. */
  readonly kind: 'handler' | 'caller' | 'subscriber';
  readonly span: Region;
  readonly steps: readonly Step[];
  readonly verdict: Verdict;
  readonly edits: ScopeEdits;
}

/** Returns the writes that may have run before a step: from the first of them on, the transaction is open. */
export function writesBefore({ steps }: PlanState, step: Step): readonly Step[] {
  const index = steps.indexOf(step);
  return steps.filter((each, at) => isWrite(each) && each !== step && (at < index || sharesLoop(each, step)));
}

export function publishesAfter({ steps }: PlanState, step: Step): readonly Step[] {
  return steps.slice(steps.indexOf(step) + 1).filter(isPublish);
}

/** The id of a question about this handler, and about one call that it reaches. */
export function handlerQuestionId({ subject: handler }: PlanState, kind: string, call?: ts.Node): string {
  const file = call === undefined || fileOf(call) === handler.file ? [] : fileOf(call).split('/').slice(-1);
  const callee = call === undefined ? [] : [call.getText().replace(/^this\.|\([^]*/g, '')];
  return questionId(kind, handler.file, handler.name, ...file, ...callee);
}
