/**
 * Finds the reads that may run an ORM hook with an outside call, such as an `@AfterLoad()` that has a URL signed.
 *
 * Such a read counts as an outside call itself, so the scope commits before it.
 */
import { ts } from '../../../core/typescript.js';
import { decoratorNames, walk, type FunctionNode } from '../../../editing/ast.js';
import { oncePerView, type Code } from '../shared/code/code.js';
import { isInSources } from '../shared/code/sources.js';
import type { QueryStep } from '../shared/code/steps.js';
import { listHooks } from '../shared/rules/hooks.js';
import type { OrmRewriter } from '../shared/stacks/seams.js';
import { injectionsOf } from '../shared/values/constants.js';
import { endsOf } from '../shared/values/origins.js';
import { findEffectsOfHook } from './hook-effects.js';

/** Words by which a query loads related models, whose hooks then run too. */
const LOADS_OTHERS = /relat|join|Graph|include|populate|with/i;
/** A raw query, such as `db.query('SELECT …')`, runs no hook. */
const IS_RAW = /^(?:[\w$.]+\.)?(?:query|raw)\(\s*['"`]/;

export function runsOutsideHook(code: Code, read: QueryStep): boolean {
  const hooks = findOutsideHooks(code, read.orm);
  if (hooks.length === 0 || IS_RAW.test(read.node.getText())) return false;
  return hooks.some((hook) => mayTriggerHook(code, hook, read));
}

const findOutsideHooks = oncePerView((code, { readHooks }: OrmRewriter): readonly FunctionNode[] => {
  if (readHooks === undefined) return [];
  return listHooks(code, readHooks).filter((hook) => findEffectsOfHook(code, hook).length > 0);
});

/** False only if the read names another model than the hook's, and loads nothing with it. */
function mayTriggerHook(code: Code, { parent }: FunctionNode, { node, root }: QueryStep): boolean {
  if (!ts.isClassDeclaration(parent) || decoratorNames(parent).includes('EventSubscriber')) return true;
  const model = parent.name?.text ?? '';
  if (LOADS_OTHERS.test(node.getText())) return true;
  if (isInSources(code, new RegExp(String.raw`\beager: true|\bextends ${model}\b`))) return true;
  // Guess the read's model from the class names in the query, and in the declarations of its root and its `this.x`
  // fields.
  const fields: ts.Expression[] = [];
  walk(node, (each) => {
    if (ts.isPropertyAccessExpression(each) && each.expression.kind === ts.SyntaxKind.ThisKeyword) fields.push(each);
  });
  const origins = [root, ...fields].flatMap((each) => [...endsOf(code, each), ...injectionsOf(each)]);
  const sources = [node, ...origins.filter((origin) => !ts.isClassLike(origin))];
  const names = sources.flatMap((each) => each.getText().match(/\b[A-Z]\w*/g) ?? []);
  const isClass = (name: string): boolean => isInSources(code, new RegExp(String.raw`\bclass ${name}\b`));
  return names.includes(model) || !names.some(isClass);
}
