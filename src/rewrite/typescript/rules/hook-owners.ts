/** Filters out ORM hooks that belong to other models or operations. In doubt, a hook is assumed to run. */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { Code } from '../trace/code.js';
import { isInSources } from '../trace/sources.js';
import { isQuery, isWrite, rangeOf } from '../trace/trace.js';
import type { PlanState } from './plan-state.js';

/** Single-model write methods, each with the hooks that it cannot trigger. Deletes are left out: they may cascade, or be updates. */
const PLAIN_WRITES: readonly (readonly [method: RegExp, otherHooks: RegExp])[] = [
  [/^(?:create|insert(?:AndFetch)?)$/, /(?:Update|Delete|Destroy|Restore)$/],
  [/^(?:(?:update|patch)(?:AndFetch(?:ById)?)?|(?:in|de)crement)$/, /(?:Create|Insert|Delete|Destroy|Restore)$/],
  [/^(?:save|upsert|findOrCreate)$/, /(?:Delete|Destroy|Restore)$/],
];

/** Marks a write that also changes related models, as in `Order.create(values, { include: [Item] })`. */
const NESTED = /\binclude\b|[rR]elatedQuery/;
/** Sequelize's association methods, such as `user.addRole(…)`, which the scan treats as reads. */
const ASSOCIATION_WRITE = /\.\$?(?:set|add|remove|create)\w*\(/;

/** Returns the hooks that the writes may trigger. Filters only for Sequelize and Objection (`knex`), whose plain writes concern one model. */
export function narrowHooks(
  { code, steps, findings }: PlanState,
  hooks: readonly FunctionNode[],
  namesOf: (hook: FunctionNode) => readonly string[],
): readonly FunctionNode[] {
  const writes = findings.flatMap((finding) => finding.writes);
  const areWritesKnown = steps
    .filter(isWrite)
    .every(({ node }) => writes.some(({ span }) => isWithin(span, rangeOf(node))));
  const isNested = steps
    .filter(isQuery)
    .some((step) => (step.action === 'write' ? NESTED : ASSOCIATION_WRITE).test(step.node.getText()));
  const isSupportedOrm = /^(?:sequelize|knex)$/.test(code.context.service.orm ?? '');
  if (hooks.length === 0 || writes.length === 0 || !isSupportedOrm || !areWritesKnown || isNested) return hooks;
  const triggered = hooks.filter((hook) =>
    writes.some(({ operation, target }) => {
      const [, others] = PLAIN_WRITES.find(([method]) => method.test(operation)) ?? [];
      if (others === undefined) return true;
      const events = namesOf(hook).filter((name) => /^\$?(?:before|after)/i.test(name));
      const isOfOtherOperation = events.length > 0 && events.every((name) => others.test(name));
      return !isOfOtherOperation && !isOfOtherClass(code, hook, target);
    }),
  );
  // A hook that writes may trigger any other hook.
  const writesMore = triggered.some((hook) =>
    code.context.analysis.callsIn(rangeOf(hook)).some(({ effects }) => effects.write),
  );
  return writesMore ? hooks : triggered;
}

/** True if a hook is a method of a model class that is neither `target`, the written model, nor a possible base class. */
function isOfOtherClass(code: Code, { parent }: FunctionNode, target: string | null): boolean {
  const owner = ts.isClassLike(parent) ? parent.name?.text : undefined;
  if (owner === undefined || target === null || owner === target || !/^\w+$/.test(owner + target)) return false;
  const isInSource = (pattern: RegExp): boolean => isInSources(code, pattern);
  const isBase = isInSource(new RegExp(`\\bextends [^{]*\\b${owner}\\b`)) || /base|abstract/i.test(owner);
  return !isBase && isInSource(new RegExp(`\\bclass ${target} extends\\b`));
}
