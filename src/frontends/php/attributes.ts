import { lineAt } from '../../core/place.js';
import type { DecoratorFact, Expression, PropertyFact } from '../../ir/facts.js';
import { classAt, rangeOf, type Context } from './context.js';
import { readExpression } from './expressions.js';
import { fieldOf, sourceOf, type PhpNode } from './syntax.js';

/** Returns a declaration's attributes as decorators. Named arguments are gathered in one last argument, an object. */
export function readAttributes(context: Context, declaration: PhpNode): readonly DecoratorFact[] {
  const groups = fieldOf(declaration, 'attributes')?.children ?? [];
  return groups.flatMap(({ children }) => children.flatMap((attribute) => readAttribute(context, attribute) ?? []));
}

function readAttribute(context: Context, attribute: PhpNode): DecoratorFact | null {
  const [name] = attribute.children;
  if (name === undefined) return null;
  const args: Expression[] = [];
  const properties: PropertyFact[] = [];
  for (const argument of fieldOf(attribute, 'parameters')?.children ?? []) {
    const label = fieldOf(argument, 'name');
    const value = readExpression(context, argument.children.at(-1) ?? null);
    if (label === undefined) args.push(value);
    else properties.push({ name: sourceOf(context.file.tree, label), value });
  }
  if (properties.length > 0) args.push({ kind: 'object', properties, ...rangeOf(attribute) });
  return {
    name: classAt(context, name),
    isCalled: true,
    args,
    ...rangeOf(attribute),
    line: lineAt(context.file.lineStarts, attribute.start),
  };
}
