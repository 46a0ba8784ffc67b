import { oncePerObject } from '../../core/memo.js';
import type { DecoratorFact, Expression } from '../../ir/facts.js';
import { isUnread } from '../../ir/modules.js';
import { dotted, expressionsOf, partsOf } from '../../ir/visit.js';
import type { Program } from './program.js';
import { constantText, declaredAt, tokenKey, variableValue, type Placed } from './tokens.js';
import { isScopeDecorator } from './scope-decorator.js';

/** Decorators that lead to more code than this may say anything. */
const MOST_PLACES = 1000;

/** Keys as `tokenKey` has them, and what is known of others: their beginnings and endings. */
interface Keys {
  readonly whole: Set<string>;
  readonly parts: { readonly start: string; readonly end: string }[];
}

const knownIn = oncePerObject<Program, Map<DecoratorFact, Keys | null>>(() => new Map());

/**
 * Whether a decorator may put something under a key on what it stands on: it is given the key, or the code of the project that makes it names
 * that, `SetMetadata(AUDIT, subject)`.
 */
export function mayPut(
  program: Program,
  { file, decorator }: { readonly file: string; readonly decorator: DecoratorFact },
  key: string,
): boolean {
  if (isScopeDecorator(decorator)) return false;
  let keys = knownIn(program).get(decorator);
  if (keys === undefined) knownIn(program).set(decorator, (keys = find(program, file, decorator)));
  return (
    keys === null ||
    keys.whole.has(key) ||
    keys.parts.some(({ start, end }) => key.startsWith(start) && key.endsWith(end))
  );
}

function calleeOf({ name, start, end }: DecoratorFact): Expression {
  const [head = '', ...rest] = name.split('.');
  return rest.reduce<Expression>((object, member) => ({ kind: 'member', object, name: member, start, end }), {
    kind: 'name',
    name: head,
    start,
    end,
  });
}

/** Null: it may be any. */
function find(program: Program, file: string, decorator: DecoratorFact): Keys | null {
  const symbol = program.lookup(file, decorator.name.split('.')[0] ?? '');
  if (symbol === null || (symbol.kind === 'external' && isUnread(symbol.module))) return null;
  const keys: Keys = { whole: new Set(), parts: [] };
  const seen = new Set<Expression>();
  const pending: Placed[] = [calleeOf(decorator), ...decorator.args].map((expression) => ({ file, expression }));
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (seen.has(next.expression)) continue;
    if (seen.size === MOST_PLACES) return null;
    seen.add(next.expression);
    addKey(program, next, keys);
    pending.push(...placesIn(program, next));
  }
  return keys;
}

function addKey(program: Program, { file, expression: e }: Placed, { whole, parts }: Keys): void {
  if (e.kind === 'template') {
    const texts = e.parts.map((part) => constantText(program, file, part));
    if (texts.includes(null)) parts.push({ start: `"${texts[0] ?? ''}`, end: texts.at(-1) ?? '' });
    else whole.add(`"${texts.join('')}`);
    return;
  }
  const key = e.kind === 'string' || dotted(e) !== null ? tokenKey(program, file, e) : null;
  if (key !== null) whole.add(key);
}

/** What an expression is made of, and what the project declares of what it names. Classes are not looked into: a decorator that is given a guard does not do what that does. */
function placesIn(program: Program, { file, expression: e }: Placed): readonly Placed[] {
  if (e.kind === 'function') return bodyOf(program, file, e.id);
  const name = dotted(e);
  const symbol = name === null ? null : program.lookup(file, name);
  if (symbol?.kind === 'function') return bodyOf(program, symbol.file, symbol.id);
  if (symbol?.kind === 'variable') {
    const value = variableValue(program, symbol.file, symbol.name);
    return value === null ? [] : [{ file: symbol.file, expression: value }];
  }
  if (e.kind !== 'member' || symbol !== null) return partsOf(e).map((expression) => ({ file, expression }));
  const declared = declaredAt(program, file, e);
  if (declared !== null && declared.expression !== e) return [declared];
  const owner = program.lookup(file, dotted(e.object) ?? '');
  const method =
    owner?.kind === 'class' ? program.classFact(owner).methods.find((each) => each.name === e.name) : undefined;
  return owner?.kind === 'class' && method !== undefined
    ? bodyOf(program, owner.file, method.id)
    : [{ file, expression: e.object }];
}

function bodyOf(program: Program, file: string, id: number): readonly Placed[] {
  return expressionsOf(program.functionFact(file, id).body).map((expression) => ({ file, expression }));
}
