/** Infers the class of an expression from the declarations and assignments near it. */
import { classNameOf } from '../../../../frontends/php/names.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  findAll,
  isFunction,
  isLoop,
  isMethodCall,
  isName,
  nameOf,
  oncePerNode,
  ownPropertyName,
  parametersOf,
  unwrap,
  type Located,
} from '../source/nodes.js';
import { classAround, createdClass, declaredClass, propertiesOf, type PhpProject } from '../source/project.js';
import { inferFactoryResult } from './factories.js';

export const ENVELOPE = 'Symfony\\Component\\Messenger\\Envelope';

/** Returns the class of an expression where a declaration or a `new` nearby shows it, else null. */
export function classOf(project: PhpProject, place: Located): string | null {
  return known.getOrInsertComputed(place.node, () => findClassOf(project, place));
}

const known = new WeakMap<PhpNode, string | null>();

function findClassOf(project: PhpProject, { file, node: written }: Located): string | null {
  const node = unwrap(written);
  const property = ownPropertyName(file, node);
  if (property !== null) return propertyClass(project, { file, node }, property);
  if (node.type !== 'variable_name') return findMadeClass(project, { file, node });
  const values = assignedValues({ file, node });
  const parameter = parameterOf({ file, node });
  const classes = new Set([
    ...values.map((value) => findMadeClass(project, { file, node: value })),
    ...(parameter === undefined ? [] : [declaredClass({ file, node: parameter })]),
  ]);
  if (classes.size !== 1) return null;
  return [...classes][0] ?? null;
}

/** Returns the class of a `new` or of a named constructor's result, also after calls such as `->withNote(…)`. */
function findMadeClass(project: PhpProject, { file, node: written }: Located): string | null {
  const node = unwrap(written);
  const [receiver] = node.children;
  if (receiver === undefined) return null;
  const inferResult = (called: string | null): string | null =>
    called === null ? null : inferFactoryResult(project, called, nameOf(file, node));
  if (isMethodCall(node)) return inferResult(findMadeClass(project, { file, node: receiver }));
  if (node.type === 'scoped_call_expression' && isName(receiver)) return inferResult(classNameOf(file, receiver));
  return createdClass({ file, node });
}

function propertyClass(project: PhpProject, place: Located, name: string): string | null {
  const own = classAround(place);
  for (const each of own === null ? [] : project.lineage(own.name)) {
    const owner = project.findClass(each);
    const property = owner && propertiesOf(owner).find((other) => other.name === name);
    if (property != null) return property.type;
  }
  return null;
}

/** Returns the parameter that a variable names, also of a function around its closure. */
export function parameterOf({ file, node }: Located): PhpNode | undefined {
  return ancestorsOf(node)
    .filter(isFunction)
    .flatMap(parametersOf)
    .find((each) => nameOf(file, each) === sourceOf(file, node));
}

/** Returns every expression that is assigned to a variable in its method. */
export const assignedValues = oncePerNode(({ file, node }): readonly PhpNode[] => {
  const method = ancestorsOf(node).findLast(isFunction);
  const assignments = method && assignmentsIn({ file, node: method }).get(sourceOf(file, node));
  return assignments?.flatMap((each) => fieldOf(each, 'right') ?? []) ?? [];
});

/** Returns the expression that a variable or a property was last assigned, if that is the same on every path to `node`. */
export function lastAssignedValue({ file, node }: Located): PhpNode | undefined {
  const ancestors = ancestorsOf(node);
  const method = ancestors.find(isFunction);
  const assignments = (method && assignmentsIn({ file, node: method }).get(sourceOf(file, node))) ?? [];
  const last = assignments.findLast((each) => each.end <= node.start);
  const block = last?.parent?.type === 'expression_statement' ? last.parent.parent : null;
  if (last === undefined || block === null || !ancestors.includes(block)) return undefined;
  const loops = ancestorsOf(node, block).filter(isLoop);
  return loops.some((loop) => assignments.some((each) => contains(loop, each))) ? undefined : fieldOf(last, 'right');
}

/**
 * Returns where a variable, or its items, may come from: what is assigned to it or to `$variable[…]`, and the lists
 * over which it iterates.
 */
export const listContents = oncePerNode(({ file, node }): readonly PhpNode[] => {
  const name = sourceOf(file, node);
  const mentionsIt = (target: PhpNode | undefined): boolean =>
    sourceOf(file, target)
      .split(/[^$\w]+/)
      .includes(name);
  const findSource = ({ type, children: [first, second] }: PhpNode): PhpNode | undefined => {
    if (type === 'foreach_statement') return mentionsIt(second) ? first : undefined;
    if (type !== 'assignment_expression') return undefined;
    const isTarget = first?.type === 'list_literal' ? mentionsIt(first) : sourceOf(file, first).split('[')[0] === name;
    return isTarget ? second : undefined;
  };
  const method = ancestorsOf(node).findLast(isFunction) ?? node;
  return findAll([method], (each) => findSource(each) !== undefined).flatMap((each) => findSource(each) ?? []);
});

const assignmentsIn = oncePerNode(({ file, node }) =>
  Map.groupBy(
    findAll([node], ({ type }) => type === 'assignment_expression'),
    (each) => sourceOf(file, fieldOf(each, 'left')),
  ),
);

/**
 * Returns the message in `new Envelope($message)`, `Envelope::wrap($message)` or `$envelope->with(…)`, else the
 * expression.
 */
export function withoutEnvelope({ file, node: written }: Located): PhpNode {
  const node = unwrap(written);
  const isMade = createdClass({ file, node }) === ENVELOPE || /^[\w\\]*Envelope::wrap\(/.test(sourceOf(file, node));
  const isStamped = node.type === 'member_call_expression' && nameOf(file, node) === 'with';
  if (!isStamped && !isMade) return node;
  const inner = isStamped ? fieldOf(node, 'object') : argumentValues(node)[0];
  return inner === undefined ? node : withoutEnvelope({ file, node: inner });
}
