import type { Expression } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { declarationOf } from './declarations.js';
import { symbolKey, type Program } from './program.js';

/** An expression, and the file that it stands in. */
export interface Placed {
  readonly file: string;
  readonly expression: Expression;
}

const DEEPEST = 8;

/** Key of an injection token: its text, the symbol it names, or where it is made, `Symbol('orders')`. Null when it can't be told. */
export function tokenKey(program: Program, file: string, expression: Expression): string | null {
  const token = unwrapped(program, file, expression);
  const text = constantText(program, file, token);
  if (text !== null) return `"${text}`;
  const declared = declaredAt(program, file, token);
  const made = declared?.expression;
  if (declared !== null && (made?.kind === 'call' || made?.kind === 'new')) {
    const shared =
      made.kind === 'call' && dotted(made.callee) === 'Symbol.for' && made.args[0] !== undefined
        ? constantText(program, declared.file, made.args[0])
        : null;
    return shared === null ? `@${declared.file}:${made.start}` : `Symbol.for ${shared}`;
  }
  const name = dotted(token);
  const symbol = name === null ? null : program.lookup(file, name);
  return symbol === null ? null : symbolKey(symbol);
}

/** What a token is that is only named later, where files import each other: `() => Orders`, `forwardRef(() => Orders)`, `new LazyServiceIdentifier(() => Orders)`. */
export function unwrapped(program: Program, file: string, e: Expression): Expression {
  const fn = e.kind === 'call' || e.kind === 'new' ? e.args[0] : e;
  const [step] = fn?.kind === 'function' ? program.functionFact(file, fn.id).body : [];
  return step?.kind === 'return' && step.value !== null ? step.value : e;
}

/** Text of a string, a constant or an enum member; null for anything else. */
export function constantText(program: Program, file: string, expression: Expression): string | null {
  const declared = declaredAt(program, file, expression);
  if (declared?.expression.kind === 'string') return declared.expression.value;
  return declared?.expression.kind === 'member' ? enumText(program, declared.file, declared.expression) : null;
}

function enumText(
  program: Program,
  file: string,
  { object, name }: Extract<Expression, { kind: 'member' }>,
): string | null {
  const owner = dotted(object);
  const symbol = owner === null ? null : program.lookup(file, owner);
  if (symbol?.kind !== 'enum') return null;
  return (
    program
      .facts(symbol.file)
      .enums.find((e) => e.name === symbol.name)
      ?.members.find((m) => m.name === name)?.value ?? null
  );
}

/** What a constant, a static of a class, or a property of a constant object is declared as; an expression that names none of these, itself. */
export function declaredAt(program: Program, file: string, e: Expression, depth = 0): Placed | null {
  if (depth > DEEPEST) return null;
  if (e.kind === 'cast') return declaredAt(program, file, e.of, depth + 1);
  const name = dotted(e);
  const symbol = name === null ? null : program.lookup(file, name);
  if (symbol?.kind === 'variable') {
    const value = variableValue(program, symbol.file, symbol.name);
    return value === null ? null : declaredAt(program, symbol.file, value, depth + 1);
  }
  if (e.kind !== 'member' || symbol !== null) return { file, expression: e };
  const property = propertyAt(program, file, e, depth);
  return property === null
    ? { file, expression: e }
    : declaredAt(program, property.file, property.expression, depth + 1);
}

function propertyAt(
  program: Program,
  file: string,
  { object, name }: Extract<Expression, { kind: 'member' }>,
  depth: number,
): Placed | null {
  const owner = dotted(object);
  const symbol = owner === null ? null : program.lookup(file, owner);
  if (symbol?.kind === 'class') {
    const field = program.classFact(symbol).fields.find((f) => f.isStatic && f.name === name);
    return field?.value == null ? null : { file: symbol.file, expression: field.value };
  }
  return inObject(program, declaredAt(program, file, object, depth + 1), name, depth + 1);
}

/** A property of an object literal, also of a frozen one, and of those that are spread into it. */
function inObject(program: Program, placed: Placed | null, name: string, depth: number): Placed | null {
  if (placed === null || depth > DEEPEST) return null;
  const { file, expression } = placed;
  if (expression.kind === 'call' && dotted(expression.callee) === 'Object.freeze' && expression.args[0] !== undefined)
    return inObject(program, declaredAt(program, file, expression.args[0], depth + 1), name, depth + 1);
  if (expression.kind !== 'object') return null;
  const own = expression.properties.findLast((property) => property.name === name);
  if (own !== undefined) return { file, expression: own.value };
  for (const { name: key, value } of expression.properties) {
    const spread =
      key === null
        ? inObject(
            program,
            declaredAt(program, file, value.kind === 'spread' ? value.of : value, depth + 1),
            name,
            depth + 1,
          )
        : null;
    if (spread !== null) return spread;
  }
  return null;
}

/** What a `const` at the top of a module is declared as. */
export function variableValue(program: Program, file: string, name: string): Expression | null {
  return declarationOf(program.facts(file), name)?.value ?? null;
}
