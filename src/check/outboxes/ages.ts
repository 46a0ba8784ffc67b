import type { Expression } from '../../ir/facts.js';

const SECOND = 1000;
const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  millisecond: 1,
  s: SECOND,
  second: SECOND,
  m: 60 * SECOND,
  min: 60 * SECOND,
  minute: 60 * SECOND,
  h: 3600 * SECOND,
  hour: 3600 * SECOND,
  d: 86_400 * SECOND,
  day: 86_400 * SECOND,
  w: 604_800 * SECOND,
  week: 604_800 * SECOND,
  month: 30 * 86_400 * SECOND,
};
export const DAY = 86_400 * SECOND;

/** `interval '1 hour'`, `INTERVAL 1 HOUR`, `datetime('now', '-1 hour')`: in milliseconds. */
export function ageInSql(sql: string): number | null {
  // `$1 * interval '1 day'` is as many days as somebody says.
  const [, number = '', unit = ''] =
    /(?<!\*\s*)(?:\binterval\s+'?|'-\s*)(\d+)\s*([a-z]+?)s?\b(?!'?\s*\*)/i.exec(sql) ?? [];
  const length = UNITS[unit.toLowerCase()];
  return length === undefined ? null : Number(number) * length;
}

/** `Date.now() - 3_600_000`, `subHours(now, 1)`, `dayjs().subtract(1, 'hour')`: in milliseconds. */
export function ageIn(e: Expression, valueOf: (name: string) => Expression | null): number | null {
  if (e.kind === 'other' && e.operator === '-' && e.parts.length === 2) {
    const [from, less] = e.parts as [Expression, Expression];
    return isNow(from) ? numberOf(less, valueOf) : null;
  }
  if (e.kind !== 'call') return null;
  const name = e.callee.kind === 'member' ? e.callee.name : e.callee.kind === 'name' ? e.callee.name : '';
  const [, unit = ''] = /^sub(Day|Hour|Minute|Week|Month)s$/.exec(name) ?? [];
  if (unit !== '' && e.args[1] !== undefined) return times(numberOf(e.args[1], valueOf), unit);
  const [number, word] = e.args;
  return /^(?:subtract|minus)$/.test(name) && number !== undefined && word?.kind === 'string'
    ? times(numberOf(number, valueOf), word.value.replace(/s$/, ''))
    : null;
}

function times(number: number | null, unit: string): number | null {
  const length = UNITS[unit.toLowerCase()];
  return number === null || length === undefined ? null : number * length;
}

function isNow(e: Expression): boolean {
  if (e.kind === 'call' && e.callee.kind === 'member') return /^(?:now|getTime|valueOf)$/.test(e.callee.name);
  return e.kind === 'name' ? /now/i.test(e.name) : e.kind === 'new';
}

/** A number that is written down, or a product of such. */
export function numberOf(e: Expression, valueOf: (name: string) => Expression | null, depth = 0): number | null {
  if (e.kind === 'number') return e.value;
  if (e.kind === 'cast') return numberOf(e.of, valueOf, depth);
  if (e.kind === 'name' || e.kind === 'member') {
    const value = depth < 4 ? valueOf(e.name) : null;
    return value === null || value === e ? null : numberOf(value, valueOf, depth + 1);
  }
  if (e.kind !== 'other' || e.operator !== '*') return null;
  return e.parts.reduce<number | null>((product, part) => {
    const factor = numberOf(part, valueOf, depth);
    return product === null || factor === null ? null : product * factor;
  }, 1);
}
