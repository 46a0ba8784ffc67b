import { ts } from '../../../core/typescript.js';
import type { Code } from './code.js';
import { methodOf } from './external-calls.js';
import type { FrameKind } from './trace.js';
import { useOf } from './uses.js';

/** Whether a node is an `emit` of EventEmitter2 that stands alone, so that `emitAsync` can replace it. */
export function isEmit(code: Code, node: ts.Node): node is ts.CallExpression {
  return isOfEventEmitter2(code, node, 'emit') && ts.isExpressionStatement(node.parent);
}

/** Returns how the promise of an async listener reaches the call that emits, or can be made to. */
export function listenerKind(code: Code, node: ts.CallExpression): FrameKind {
  if (isEmit(code, node)) return 'call';
  if (!isOfEventEmitter2(code, node, 'emitAsync')) return 'listener';
  return /^(?:awaited|returned)$/.test(useOf(node).kind) ? 'awaited-listener' : 'call';
}

function isOfEventEmitter2(code: Code, node: ts.Node, method: string): boolean {
  if (!ts.isCallExpression(node) || methodOf(node) !== method) return false;
  const callee = code.resolved(node)?.callee;
  return callee?.kind === 'external' && /^(?:eventemitter2|@nestjs\/event-emitter)$/.test(callee.module);
}
