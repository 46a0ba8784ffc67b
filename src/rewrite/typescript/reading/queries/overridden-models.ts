/** Tells whether the property from which a query takes its model may hold another one than its declaration shows. */
import { ts } from '../../../../core/typescript.js';
import { findVariable } from '../../../../editing/scope.js';
import { oncePerView, type Code } from '../code/code.js';
import { findInSources } from '../code/sources.js';
import { mayBeReplaced } from '../values/held-values.js';
import { endsOf, keyOf } from '../values/origins.js';
import { withBaseClasses } from './model-definitions.js';

export function mayBeOverridden(code: Code, root: ts.Expression): boolean {
  if (ts.isPropertyAccessExpression(root))
    return root.expression.kind === ts.SyntaxKind.ThisKeyword
      ? isSetBySubclass(code, root)
      : isSetAgain(code, root.expression, root.name.text);
  const variable = ts.isIdentifier(root) ? findVariable(root, root.text) : null;
  if (variable === null || !ts.isBindingElement(variable)) return false;
  const { initializer } = variable.parent.parent;
  return initializer !== undefined && isSetAgain(code, initializer, (variable.propertyName ?? variable.name).getText());
}

/** True for `{ model: Boat, ...overrides }`, and for `{ model: Boat }` if some code assigns a property of that name. */
function isSetAgain(code: Code, object: ts.Expression, name: string): boolean {
  return endsOf(code, object)
    .filter(ts.isObjectLiteralExpression)
    .some(({ properties }) => {
      const at = properties.findIndex((each) => ts.isPropertyAssignment(each) && keyOf(each) === name);
      return at >= 0 && (properties.slice(at).some(ts.isSpreadAssignment) || mayBeReplaced(code, name));
    });
}

function isSetBySubclass(code: Code, field: ts.PropertyAccessExpression): boolean {
  const owner = ts.findAncestor(field, ts.isClassLike);
  if (owner === undefined) return false;
  const sets = new RegExp(String.raw`\b${RegExp.escape(field.name.text)}\b[^=;(\n]*=[^=>]`);
  return listSubclasses(code, owner).some((each) => sets.test(each.getText()));
}

const listSubclasses = oncePerView((code, owner: ts.ClassLikeDeclaration) =>
  owner.name === undefined
    ? []
    : findInSources(
        code,
        new RegExp(String.raw`\bextends\s+${RegExp.escape(owner.name.text)}\b`),
        ts.isClassLike,
      ).filter((each) => each !== owner && withBaseClasses(code, each).includes(owner)),
);
