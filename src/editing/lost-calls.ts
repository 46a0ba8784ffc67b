import { ts } from '../core/typescript.js';
import type { Change } from '../workspace/sink.js';
import { walk } from './ast.js';
import { parse } from './edits.js';

/** Names of the functions and methods that a file calls less often after a change. What they are called on may change, and so may their order. */
export function lostCalls({ file, before, after }: Change): readonly string[] {
  if (before === null) return [];
  const counts = new Map<string, number>();
  const add = (text: string | null, step: number): void =>
    walk(parse(file, text ?? ''), (node) => {
      const callee = ts.isCallExpression(node) ? nameOf(node.expression) : null;
      if (callee === null || !ts.isMemberName(callee)) return;
      // A scope that waits for listeners calls them through `emitAsync`.
      const name = callee.text === 'emitAsync' ? 'emit' : callee.text;
      counts.set(name, (counts.get(name) ?? 0) + step);
    });
  add(before, 1);
  add(after, -1);
  return [...counts].flatMap(([name, count]) => (count > 0 ? name : []));
}

/** Returns the last name of what is called. `enlist(db)('orders')` is still a call of `db`. */
function nameOf(callee: ts.Expression): ts.Node {
  if (ts.isPropertyAccessExpression(callee)) return callee.name;
  const bound = ts.isCallExpression(callee) ? callee.expression : callee;
  if (ts.isPropertyAccessExpression(bound) && bound.name.text === 'bind') return nameOf(bound.expression);
  if (!ts.isCallExpression(callee) || !ts.isIdentifier(callee.expression)) return callee;
  const wrapped = /^(?:enlist|capture|outsideScope)/.test(callee.expression.text) ? callee.arguments.at(-1) : undefined;
  return wrapped === undefined ? callee : nameOf(wrapped);
}
