/** Tells the generated `@WithOutbox({ stage, … })` from a method's other decorators. */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf } from '../../../../editing/ast.js';

/** Returns the options of a method's `@WithOutbox({ stage, … })`, the generated decorator that runs its body in a transaction. Null if none. */
export function findDecoratorOptions(node: ts.Node): ts.ObjectLiteralExpression | null {
  return decoratorsOf(node).flatMap((each) => optionsOf(each) ?? [])[0] ?? null;
}

/** Returns the decorators of a function other than `@WithOutbox`. */
export function otherDecoratorsOf(node: ts.Node): readonly ts.Decorator[] {
  return decoratorsOf(node).filter((each) => optionsOf(each) === null);
}

/** A decorator of that name without a `stage` option is not the generated one, and gives null. */
function optionsOf({ expression }: ts.Decorator): ts.ObjectLiteralExpression | null {
  if (!ts.isCallExpression(expression) || expression.expression.getText() !== 'WithOutbox') return null;
  const [options] = expression.arguments;
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return null;
  if (!options.properties.some(({ name }) => name?.getText() === 'stage')) return null;
  return options;
}
