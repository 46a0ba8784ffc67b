// Finds the state that a write sets. Its source tells what the values of its arguments do not, such as a generated enum's member.
import type { Span } from '../../core/place.js';
import type { Expression } from '../../ir/facts.js';
import { dotted, expressionsBelow } from '../../ir/visit.js';
import type { WriteEffect } from '../domain/effects.js';
import { STATE_COLUMN } from '../heuristics/stakes.js';
import type { Program } from '../symbols/program.js';
import { encloses, listFunctionsAround } from '../warnings/site.js';

export interface State {
  readonly column: string;
  /** The values that it may get. Empty if they are not fixed. */
  readonly values: readonly string[];
}

const SAVES_ENTITY = /^(?:save|flush|persistAndFlush)$/;
const CONDITION = /^(?:where|andWhere|orWhere|whereNot|select|returning|orderBy)$/;

/** `calls`: those that lead to the write, whose arguments may spell the value out. */
export function listStates(program: Program, write: WriteEffect, calls: readonly Span[] = []): readonly State[] {
  const own = listSpelled(program, write.span, SAVES_ENTITY.test(write.operation));
  const passed = calls.flatMap((span) => listSpelled(program, span, false));
  const columns = new Set([...(write.states?.keys() ?? []), ...own.map(({ column }) => column)]);
  return [...columns].map((column) => {
    const text = write.states?.get(column) ?? null;
    const spelled = [...passed, ...own].findLast((each) => each.column === column && each.values.length > 0);
    return { column, values: text === null ? (spelled?.values ?? []) : [text] };
  });
}

/** Returns the states in the arguments of a call and of its chain, and those that its function assigns before it. */
function listSpelled(program: Program, span: Span, withAssigned: boolean): readonly State[] {
  const [fn] = listFunctionsAround(program, span);
  return expressionsBelow(fn?.body ?? []).flatMap((e) => {
    if (e.kind === 'assign' && withAssigned && e.target.kind === 'member' && e.end <= span.start)
      return toState(e.target.name, e.value);
    if (e.kind !== 'call' || e.start !== span.start) return [];
    const isCondition = e.callee.kind === 'member' && CONDITION.test(e.callee.name);
    return isCondition || !(encloses(e, span) || encloses(span, e)) ? [] : e.args.flatMap(listProperties);
  });
}

function listProperties(e: Expression): readonly State[] {
  if (e.kind !== 'object') return [];
  return e.properties.flatMap(({ name, value }) =>
    name === null || CONDITION.test(name) ? [] : [...toState(name, value), ...listProperties(value)],
  );
}

function toState(column: string, value: Expression): readonly State[] {
  return STATE_COLUMN.test(column) ? [{ column, values: listLiterals(value) }] : [];
}

function listLiterals(e: Expression): readonly string[] {
  if (e.kind === 'string') return [e.value];
  if (e.kind === 'cast') return listLiterals(e.of);
  if (e.kind === 'choice') return e.arms.flatMap(listLiterals);
  return e.kind === 'member' && /^[A-Z]/.test(dotted(e) ?? '') ? [e.name] : [];
}
