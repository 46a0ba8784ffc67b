// Reads which state a write gives its row from the values of its arguments.
import type { WriteEffect } from '../../domain/effects.js';
import { mayVary, type Value } from '../../domain/values.js';
import { STATE_COLUMN } from '../../heuristics/stakes.js';

const ROW_OPTIONS: readonly string[] = ['data', '$set', 'create', 'update'];

export function readStates(args: readonly Value[], sql: string | null): Pick<WriteEffect, 'states'> {
  const states = (sql === null ? listFields(args) : listColumns(sql)).filter(([column]) => STATE_COLUMN.test(column));
  return states.length === 0 ? {} : { states: new Map(states) };
}

type Column = readonly [name: string, text: string | null];

/** Of two objects, the first is the condition, unless the second has one. */
function listFields(args: readonly Value[]): readonly Column[] {
  const objects = args.flatMap((arg) => (arg.kind === 'object' ? [arg.fields] : []));
  const nested = objects.flatMap((fields) => ROW_OPTIONS.flatMap((name) => fields.get(name) ?? []));
  const rows = nested.flatMap((each) => (each.kind === 'object' ? [each.fields] : []));
  return (rows.length > 0 ? rows : objects).flatMap((fields) =>
    [...fields].map(([name, value]): Column => [name, value.kind === 'string' && !mayVary(value) ? value.value : null]),
  );
}

function listColumns(sql: string): readonly Column[] {
  const toColumn = (name = '', value = ''): Column => [name.replace(/\W/g, ''), /^\s*'(\w+)'/.exec(value)?.[1] ?? null];
  const set = /\sset\s([^]*?)(?:\swhere\s|$)/i.exec(sql)?.[1];
  if (set !== undefined) return set.split(',').map((each) => toColumn(...each.split('=')));
  const [, names = '', values = ''] = /\(([^()]*)\)\s*values\s*\(([^]*)/i.exec(sql) ?? [];
  return names.split(',').map((name, at) => toColumn(name, values.split(',')[at]));
}
