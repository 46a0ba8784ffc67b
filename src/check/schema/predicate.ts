import type { Dialect } from '../../sql/tables.js';

// Predicates as pg_get_expr writes them: each part in parentheses, a type behind each literal.

const type = String.raw`(?:::[\w ".]+(?:\(\d+\))?(?:\[\])?)?`;
const column = String.raw`\(?status\)?${type}`;
const pending = String.raw`'pending\s*'${type}`;
const equality = new RegExp(`^${column} = ${pending}$`);
const list = new RegExp(
  String.raw`^${column} = ANY \((?:\(?ARRAY\[(?:[^\]]*, )?\(?${pending}|'\{(?:[^}]*,)?pending[,}])`,
);
/** A list whose only element is 'pending', in the forms that a cast or a restored dump gives it. */
const listOfOne = new RegExp(
  String.raw`^${column} = ANY \((?:\(?ARRAY\[\(?${pending}\)?${type}\]\)?|'\{pending\}')${type}\)$`,
);
const different = new RegExp(String.raw`^${column} <> '(?!pending\s*')[^']*'${type}$`);
const noneOf = new RegExp(String.raw`^${column} <> ALL \((?!.*'\{?(?:[^'}]*,)?pending\s*[,}']).*\)$`);
/** The relay compares each of them, and a comparison with NULL is never true. */
const present = /^(?:status|occurred_at|available_at) is not null$/i;

/** `'pending' = status`, and `NOT (status = 'sent')`. */
const turned = new RegExp(String.raw`^('[^']*'${type}) = (${column})$`);
const negated = new RegExp(String.raw`^NOT \((${column}) = ('[^']*'${type})\)$`);
/** Plain letters have one order in every collation. */
const beyond = new RegExp(String.raw`^${column} ([<>]=?) '([a-z]*)'${type}$`);

function isBeyond(part: string): boolean {
  const [, sign = '', bound = ''] = beyond.exec(part) ?? [];
  return (
    sign !== '' &&
    (sign.endsWith('=') && bound === 'pending' ? true : sign.startsWith('<') ? 'pending' < bound : 'pending' > bound)
  );
}

/** Whether it lets through pending rows only. */
export function isPendingOnly(predicate: string): boolean {
  return split(predicate, 'AND').some((part) => equality.test(part.replace(turned, '$2 = $1')) || listOfOne.test(part));
}

/** Whether the database derives it from what the relay asks for. SQLite finds just the terms themselves, and IS NOT NULL. */
export function isImplied(predicate: string, dialect: Dialect): boolean {
  return split(predicate, 'AND').every((written) => {
    const part = written.replace(turned, '$2 = $1').replace(negated, '$1 <> $2');
    if (equality.test(part) || present.test(part)) return true;
    if (dialect === 'sqlite') return false;
    if (list.test(part) || different.test(part) || noneOf.test(part) || isBeyond(part)) return true;
    const choices = split(part, 'OR');
    return choices.length > 1 && choices.some((choice) => isImplied(choice, dialect));
  });
}

/** The parts between AND or OR that are in no parentheses, without the ones around them. */
function split(expression: string, word: 'AND' | 'OR'): string[] {
  const text = unwrap(expression.trim());
  const parts: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of text.matchAll(/'(?:[^']|'')*'|[()]|\b(?:and|or)\b/gi)) {
    if (token === '(') depth += 1;
    else if (token === ')') depth -= 1;
    else if (depth === 0 && token.toUpperCase() === word) {
      parts.push(text.slice(start, index));
      start = index + token.length;
    }
  }
  return parts.length === 0 ? [text] : [...parts, text.slice(start)].map((part) => unwrap(part.trim()));
}

function unwrap(text: string): string {
  if (!text.startsWith('(') || !text.endsWith(')')) return text;
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/'(?:[^']|'')*'|[()]/g)) {
    depth += token === '(' ? 1 : token === ')' ? -1 : 0;
    if (depth === 0) return index === text.length - 1 ? unwrap(text.slice(1, -1).trim()) : text;
  }
  return text;
}
