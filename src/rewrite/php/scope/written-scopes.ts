/** Reads the scopes of one write that stand in the code, and takes them out of it, so that their handlers can be planned again. */
import type { Span } from '../../../core/place.js';
import { parsePhp } from '../../../frontends/php/parse.js';
import { fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import type { Change } from '../../../workspace/sink.js';
import { argumentValues, isClosure, spanOf } from '../reading/source/nodes.js';
import { isOneWriteScope } from '../reading/trace/actions.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import { readScopeOptions, type WrittenOptions } from './scope-options.js';

export interface WrittenScope extends WrittenOptions {
  readonly call: Span;
  readonly closure: Span;
}

export function findWrittenScopes(path: string, text: string): readonly WrittenScope[] {
  const file = { ...parsePhp(text), path };
  return findOutboxCalls({ file, node: file.root }, /^(?:dualPublish|storeOnly|transactional)$/).flatMap(
    (node): WrittenScope | [] => {
      const closure = argumentValues(node).find(isClosure);
      const receiver = sourceOf(file, fieldOf(node, 'object'));
      if (closure === undefined || !isOneWriteScope({ file, node }) || !/outbox/i.test(receiver)) return [];
      return {
        call: spanOf({ file, node }),
        closure: spanOf({ file, node: closure }),
        ...readScopeOptions({ file, node }),
      };
    },
  );
}

const PLAIN_CALL = 'call_user_func(';

/**
 * Replaces each scope with a plain call of its closure. The scan takes a scope for a transaction, and has no finding at
 * outbox-only, so the planner would not see what it saw at the rewrite. All other code keeps its offset and its line.
 */
export function withoutScopes(file: string, before: string, scopes: readonly WrittenScope[]): Change {
  const toBlanks = (text: string): string => text.replace(/[^\r\n]/g, ' ');
  const after = scopes.reduce((text, { call, closure }) => {
    const blanks = toBlanks(text.slice(call.start, closure.start));
    const head = blanks.replace(' '.repeat(PLAIN_CALL.length), PLAIN_CALL);
    const tail = toBlanks(text.slice(closure.end, call.end - 1));
    return text.slice(0, call.start) + head + text.slice(closure.start, closure.end) + tail + text.slice(call.end - 1);
  }, before);
  return { file, before, after };
}
