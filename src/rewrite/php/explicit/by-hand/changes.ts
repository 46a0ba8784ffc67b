/** Finds the variables that a statement may change. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  argumentsOf,
  argumentValues,
  bodyOf,
  findAll,
  isCall,
  isMethodCall,
  nameOf,
  ofType,
  parametersOf,
  type Located,
} from '../../reading/source/nodes.js';
import type { PhpCode } from '../../reading/trace/code.js';

interface Changes {
  /** The statement assigns these, or calls a method of them that is no getter. */
  readonly assigned: ReadonlySet<string>;
  /** It passes these to code of the project that may change them. */
  readonly passed: ReadonlySet<string>;
}

const isAssignment = ofType(
  'assignment_expression',
  'augmented_assignment_expression',
  'reference_assignment_expression',
);
const SCALAR = /^\??(?:int|float|string|bool|array)$/;
/** How far a value is followed from one function into the next. Beyond that, it counts as changed. */
const DEPTH = 3;

export function findChanged(code: PhpCode, statement: Located, depth = DEPTH): Changes {
  const { file, node } = statement;
  const toNames = (nodes: readonly PhpNode[]): ReadonlySet<string> =>
    new Set(findAll(nodes, ofType('variable_name')).map((each) => sourceOf(file, each)));
  const setters = findAll([node], (each) => isMethodCall(each) && !isGetter({ file, node: each }));
  const assigned = [
    ...findAssigned([node]),
    ...setters.flatMap((each) => fieldOf(each, 'object') ?? []),
    ...findAll([node], ofType('update_expression', 'unset_statement', 'by_ref')),
    // A function of PHP may take a variable by reference, as `sort` does.
    ...findAll([node], ofType('function_call_expression'))
      .flatMap(argumentValues)
      .filter((each) => !isCall(each)),
    ...findAll([node], ofType('foreach_statement')).flatMap(({ children }) => children.slice(1, 2)),
  ];
  const passed = findAll([node], isCall).flatMap((call) =>
    argumentValues(call).filter(
      (value, at) => !isMethodCall(value) && mayChange(code, { file, node: call }, at, depth),
    ),
  );
  return { assigned: toNames(assigned), passed: toNames(passed) };
}

export function findAssigned(nodes: readonly PhpNode[]): readonly PhpNode[] {
  return findAll(nodes, isAssignment).flatMap((each) => fieldOf(each, 'left') ?? []);
}

function isGetter({ file, node }: Located): boolean {
  return /^(?:get|is|has)/.test(nameOf(file, node));
}

/** Whether a call may change the value of an argument. A package is taken to leave the project's objects alone. */
function mayChange(code: PhpCode, call: Located, at: number, depth: number): boolean {
  if (call.node.type === 'object_creation_expression' || call.node.type === 'function_call_expression') return false;
  const { callee, deliveries } = code.resolved(call) ?? {};
  if (deliveries !== undefined) return true;
  if (callee?.kind !== 'project') return callee?.kind === 'unknown' && callee.package === undefined;
  const isNamed = /^\w+\s*:[^:]/.test(sourceOf(call.file, argumentsOf(call.node)[at]));
  return callee.functions.some(({ span }) => {
    const fn = code.project.functionAt(span);
    const parameter = fn && parametersOf(fn.node)[at];
    if (!fn || !parameter || isNamed) return true;
    if (/&\s*\$/.test(sourceOf(fn.file, parameter))) return true;
    if (SCALAR.test(sourceOf(fn.file, fieldOf(parameter, 'type')))) return false;
    const name = sourceOf(fn.file, fieldOf(parameter, 'name'));
    return (
      depth === 0 ||
      bodyOf(fn.node)
        .map((node) => findChanged(code, { file: fn.file, node }, depth - 1))
        .some(({ assigned, passed }) => assigned.has(name) || passed.has(name))
    );
  });
}
