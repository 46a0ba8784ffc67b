/**
 * Tells whether a write after a publish is about something else. A message that waits for a write is dropped if that
 * fails, which cures a phantom event only if the message announces that write.
 *   foreach ($bikes as $bike) $bus->dispatch(new Remind($bike->id));  $noticeboard->pin($note);
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { findAll, isMethodCall, ownPropertyName, type Located } from '../reading/source/nodes.js';
import { declaredClass } from '../reading/source/project.js';
import { feedsPublish, isInside, levelsOf, swallowersOf, type TraceStep } from '../reading/trace/steps.js';
import { parameterOf } from '../reading/trace/types.js';
import { leadsTo } from '../rules/order.js';

/** `write` is the first one after the publish, and none precedes that. */
export function isUnrelatedWrite(steps: readonly TraceStep[], publish: TraceStep, write: TraceStep): boolean {
  // The flush of the message's own bus saves whatever the caller has changed.
  if (write.node === publish.node) return false;
  const changes = steps.filter((step) => step.kind === 'change' && leadsTo(step, write));
  const isChangedFirst = changes.some((step) => step.index < publish.index && isRelated(publish, step));
  if (isChangedFirst) return false;
  // The code goes on after such a failure, and takes the message for sent.
  const isOptional = swallowersOf(write, /./).some(
    (clause) => !isInside(publish, { ...clause, node: clause.node.parent ?? clause.node }),
  );
  if (isOptional) return true;
  // A flush without a visible change saves those of a caller.
  const parts = write.kind === 'flush' ? changes : [write];
  return parts.length > 0 && !parts.some((step) => isRelated(publish, step));
}

/** Whether the message and a change are made from a common value, in the function in which their ways part. */
function isRelated(publish: TraceStep, change: TraceStep): boolean {
  if (feedsPublish(change, publish)) return true;
  const [ofPublish, ofChange] = [levelsOf(publish), levelsOf(change)];
  const depth = ofPublish.findIndex((level, at) => level.node !== ofChange[at]?.node);
  const [sending, changing] = [ofPublish[depth], ofChange[depth]];
  if (sending === undefined || changing === undefined) return true;
  const [sent, changed] = [sending, changing].map((level) => listSources(level, level.frame.fn));
  if (sent === undefined || changed === undefined) return true;
  // A change without data, such as `persist(new Cart())`, gives no reason to doubt the message that follows it.
  if (changed.size === 0 && change.index < publish.index) return true;
  // A message without data, such as `new CatalogChanged()`, is about what its own function writes.
  if (sent.size === 0) return change.index < publish.index || depth === ofChange.length - 1 || changed.size === 0;
  return [...sent].some((name) => changed.has(name));
}

/** Returns the variables and own properties that some code reads, and those that they are computed from. */
function listSources({ file, node }: Located, fn: PhpNode): ReadonlySet<string> {
  const isValue = (each: PhpNode): boolean => {
    // A property that is passed arguments, as in `$this->bus->dispatch(…)`, is a service.
    if (ownPropertyName(file, each) !== null)
      return !(each.field === 'object' && each.parent !== null && isService(each.parent));
    if (each.type !== 'variable_name' || sourceOf(file, each) === '$this') return false;
    // Everything comes from the request or the command line, and any change goes through the entity manager.
    const parameter = parameterOf({ file, node: each });
    return !/^(?:Symfony|Doctrine|Psr)\\/.test((parameter && declaredClass({ file, node: parameter })) ?? '');
  };
  const isService = (call: PhpNode): boolean => isMethodCall(call) && fieldOf(call, 'arguments')?.children.length !== 0;
  const namesIn = (nodes: readonly PhpNode[]): readonly string[] =>
    findAll(nodes, isValue).map((each) => sourceOf(file, each));
  const flows = findAll([fn], ({ type }) => /^(?:assignment_expression|foreach_statement)$/.test(type)).map((each) => {
    const [first, second] = each.children.slice(0, 2).map((child) => namesIn([child]));
    return each.type === 'foreach_statement' ? { to: second, from: first } : { to: first, from: second };
  });
  const names = new Set(namesIn([node]));
  for (const name of names) {
    const sources = flows.flatMap(({ to, from = [] }) => (to?.includes(name) === true ? from : []));
    for (const each of sources) names.add(each);
  }
  return names;
}
