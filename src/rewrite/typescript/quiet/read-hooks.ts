/** Finds the reads that may run a hook which reaches outside the process, such as an `@AfterLoad` that signs an address. */
import { ts } from '../../../core/typescript.js';
import { decoratorNames, walk, type FunctionNode } from '../../../editing/ast.js';
import { listHooks } from '../shared/rules/hooks.js';
import type { OrmRewriter } from '../shared/stacks/seams.js';
import { oncePerView, type Code } from '../shared/trace/code.js';
import { injectionsOf } from '../shared/trace/constants.js';
import { endsOf } from '../shared/trace/origins.js';
import { isInSources } from '../shared/trace/sources.js';
import type { QueryStep } from '../shared/trace/trace.js';
import { findEffectsOfHook } from './hook-effects.js';

/** Words by which a query loads related models, whose hooks then run too. */
const LOADS_OTHERS = /relat|join|Graph|include|populate|with/i;
/** A raw query, such as `db.query('SELECT …')`, runs no hook. */
const IS_RAW = /^(?:[\w$.]+\.)?(?:query|raw)\(\s*['"`]/;

export function runsOutsideHook(code: Code, read: QueryStep): boolean {
  const hooks = findOutsideHooks(code, read.orm);
  return hooks.length > 0 && !IS_RAW.test(read.node.getText()) && hooks.some((hook) => mayConcern(code, hook, read));
}

const findOutsideHooks = oncePerView((code, { readHooks }: OrmRewriter): readonly FunctionNode[] => {
  if (readHooks === undefined) return [];
  return listHooks(code, readHooks).filter((hook) => findEffectsOfHook(code, hook).length > 0);
});

/** False only if the read names another model than the hook's, and loads nothing with it. */
function mayConcern(code: Code, { parent }: FunctionNode, { node, root }: QueryStep): boolean {
  if (!ts.isClassDeclaration(parent) || decoratorNames(parent).includes('EventSubscriber')) return true;
  const owner = parent.name?.text ?? '';
  if (LOADS_OTHERS.test(node.getText())) return true;
  if (isInSources(code, new RegExp(String.raw`\beager: true|\bextends ${owner}\b`))) return true;
  const fields: ts.Expression[] = [];
  walk(node, (each) => {
    if (ts.isPropertyAccessExpression(each) && each.expression.kind === ts.SyntaxKind.ThisKeyword) fields.push(each);
  });
  const origins = [root, ...fields].flatMap((each) => [...endsOf(code, each), ...injectionsOf(each)]);
  const sources = [node, ...origins.filter((origin) => !ts.isClassLike(origin))];
  const names = sources.flatMap((each) => each.getText().match(/\b[A-Z]\w*/g) ?? []);
  const isClass = (name: string): boolean => isInSources(code, new RegExp(String.raw`\bclass ${name}\b`));
  return names.includes(owner) || !names.some(isClass);
}
