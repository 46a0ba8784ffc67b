/** Finds the callers of a function. */
import type { Analysis } from '../../../../analysis/analysis.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { oncePerObject } from '../../../../core/memo.js';
import { ancestorsOf, isClosure, isFunction, type Located } from '../source/nodes.js';
import type { PhpCode } from './code.js';

/** The call graph reversed: the calls of each function, keyed by its file and end offset. */
const callsByCallee = oncePerObject((analysis: Analysis) =>
  Map.groupBy(
    [...analysis.calls()].flatMap((call) =>
      [
        ...(call.callee.kind === 'project' ? call.callee.functions : []),
        ...(call.deliveries ?? []).flatMap(({ listeners }) => listeners),
      ].map(({ span }) => ({ call, callee: `${span.file}:${span.end}` })),
    ),
    ({ callee }) => callee,
  ),
);

/** Returns the calls that run a function, directly or as a listener. */
export function callsOf(code: PhpCode, { file, node }: Located): readonly ResolvedCall[] {
  return (callsByCallee(code.context.analysis).get(`${file.path}:${node.end}`) ?? []).map(({ call }) => call);
}

/** Returns the method or named function that a node is in. */
export function methodAround({ file, node }: Located): Located | undefined {
  const method = ancestorsOf(node).find((each) => isFunction(each) && !isClosure(each));
  return method && { file, node: method };
}
