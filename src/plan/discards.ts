// A handler that calls `discard` decides after its commit whether an event follows, so no relay may repeat that event.
import { eventMisused } from '../check/code-rules.js';
import { invocation, shellWord } from '../core/invocation.js';
import type { Reason } from '../core/outcome.js';
import type { ts } from '../core/typescript.js';
import { lineOf } from '../editing/ast.js';
import { findDiscard, listDiscards } from '../rewrite/typescript/reading/code/discards.js';
import { findEventOf } from '../rewrite/typescript/reading/code/event-syntax.js';
import { fileOf } from '../rewrite/typescript/reading/code/steps.js';
import type { Workspace } from '../workspace/workspace.js';
import { isRepeated, listCopies, type Copy } from './copies.js';
import type { ServiceFacts } from './facts.js';
import type { HandlerState } from './handlers.js';
import type { KeyedProblem } from './ratchet.js';

export interface Discard {
  readonly handler: HandlerState;
  readonly file: string;
  readonly line: number;
  readonly isStoreOnly: boolean;
}

export function findDiscards(workspace: Workspace, handlers: readonly HandlerState[]): readonly Discard[] {
  return handlers.flatMap((handler): readonly Discard[] => {
    const isOwn = (call: ts.Node): boolean =>
      handler.line <= lineOf(call) &&
      !handlers.some(({ file, line }) => file === handler.file && line > handler.line && line <= lineOf(call));
    // An event at outbox-only has no finding.
    const call =
      findDiscard(workspace, handler.findings) ??
      listDiscards(workspace, handler.file).filter(hasStoreOnly).find(isOwn);
    return call === undefined
      ? []
      : [{ handler, file: fileOf(call), line: lineOf(call), isStoreOnly: hasStoreOnly(call) }];
  });
}

function hasStoreOnly(discard: ts.CallExpression): boolean {
  return /\bstoreOnly: true\b/.test(findEventOf(discard, 'discard')?.arguments[1]?.getText() ?? '');
}

export function mayBeDiscarded({ handlers }: Copy, { discards = [] }: Pick<ServiceFacts, 'discards'>): boolean {
  return discards.some(({ handler }) => handlers.includes(handler));
}

/** Returns why a relay may not repeat these copies. */
export function refuseDiscarded(workspace: Workspace, copies: readonly Copy[]): readonly Reason[] {
  return copies.flatMap(({ name, handlers }) =>
    findDiscards(workspace, handlers).map(({ handler, file, line }) => ({
      code: 'conditional-publish',
      message: `'${handler.name}' may discard '${name}' after its commit (${file}:${line}), and a relay that repeats the event may not wait for that. Repeat only other events, or remove 'discard' and the work before 'send'.`,
    })),
  );
}

/** Returns each `discard` that may come after the service's relay has sent its row. `connector-mismatch` covers a connector. */
export function discardProblems(service: ServiceFacts): readonly KeyedProblem[] {
  const { config, discards = [], hasRelay } = service;
  if (discards.length === 0) return [];
  const repeated = hasRelay ? listCopies(service, []).filter((copy) => isRepeated(copy, service)) : [];
  const stop = `'${invocation} relay --no-repeat --service ${shellWord(config.name)} --write'`;
  return discards.flatMap(({ handler, file, line, isStoreOnly }): readonly KeyedProblem[] => {
    if (!isStoreOnly && !repeated.some(({ handlers }) => handlers.includes(handler))) return [];
    const cause = isStoreOnly ? 'sends that event at outbox-only' : 'repeats that event';
    return [
      {
        rule: eventMisused.id,
        severity: eventMisused.severity,
        subject: 'code',
        object: file,
        file,
        line,
        key: `${file}#${handler.name}#discard`,
        handler: handler.name,
        message: `'${handler.name}' may discard its event, but the relay ${cause}, and may do so while the handler still runs.`,
        fix: `${isStoreOnly ? "Remove 'storeOnly'" : `Run ${stop}`}, or remove 'discard' and the work before 'send'.`,
      },
    ];
  });
}
