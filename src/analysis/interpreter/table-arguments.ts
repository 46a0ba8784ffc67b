import { visitSteps } from '../../ir/visit.js';
import type { InstanceValue, Value } from '../domain/values.js';
import { TABLE_FIELD } from '../heuristics/databases.js';
import type { ClassRef, Program } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

/** The index of a constructor's table-name parameter, and the field that stores it. */
interface TableParameter {
  readonly index: number;
  readonly field: string;
}

const known = new WeakMap<Program, Map<string, TableParameter | null>>();

/** Returns the table name and its field for `new InsertQuery('orders')`, or null. Each instance of a query builder has its own table. */
export function tableArgument(
  { program }: InterpreterState,
  ref: ClassRef,
  args: readonly Value[],
): InstanceValue['table'] | null {
  const classes = known.getOrInsertComputed(program, () => new Map<string, TableParameter | null>());
  const key = `${ref.file}#${ref.id}`;
  const parameter = classes.getOrInsertComputed(key, () => findTableParameter(program, ref));
  const given = parameter === null ? undefined : args[parameter.index];
  return parameter !== null && given?.kind === 'string' && given.value !== ''
    ? { field: parameter.field, name: given.value }
    : null;
}

/** Finds the table parameter of `constructor(table) { this.table = table; }` or `constructor(private readonly table: string) {}`. */
function findTableParameter(program: Program, ref: ClassRef): TableParameter | null {
  const { constructorId } = program.classFact(ref);
  if (constructorId === null) return null;
  const { parameters, body } = program.functionFact(ref.file, constructorId);
  const names = parameters.map(({ binding }) => (binding.kind === 'name' ? binding.name : null));
  const fieldIndex = parameters.findIndex(({ isField }, index) => isField && TABLE_FIELD.test(names[index] ?? ''));
  let kept: TableParameter | null = fieldIndex < 0 ? null : { index: fieldIndex, field: names[fieldIndex] as string };
  visitSteps(body, (e) => {
    if (
      e.kind !== 'assign' ||
      e.value.kind !== 'name' ||
      e.target.kind !== 'member' ||
      e.target.object.kind !== 'this' ||
      !TABLE_FIELD.test(e.target.name)
    )
      return;
    const index = names.indexOf(e.value.name);
    if (index >= 0) kept = { index, field: e.target.name };
  });
  return kept;
}
