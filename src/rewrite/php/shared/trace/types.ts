/** Infers the class of an expression from the declarations and assignments near it. */
import { groupBy } from '../../../../core/group.js';
import { getOrMake } from '../../../../core/memo.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentValues,
  findAll,
  isFunction,
  nameOf,
  oncePerNode,
  ownPropertyName,
  parametersOf,
  unwrap,
  type Located,
} from '../source/nodes.js';
import { classAround, createdClass, declaredClass, propertiesOf, type PhpProject } from '../source/project.js';

export const ENVELOPE = 'Symfony\\Component\\Messenger\\Envelope';

/** Returns the class of an expression where a declaration or a `new` nearby shows it, else null. */
export function classOf(project: PhpProject, place: Located): string | null {
  return getOrMake(known, place.node, () => findClassOf(project, place));
}

const known = new WeakMap<PhpNode, string | null>();

function findClassOf(project: PhpProject, { file, node: written }: Located): string | null {
  const node = unwrap(written);
  if (node.type === 'object_creation_expression') return createdClass({ file, node });
  const property = ownPropertyName(file, node);
  if (property !== null) return propertyClass(project, { file, node }, property);
  if (node.type !== 'variable_name') return null;
  const values = assignedValues({ file, node });
  const parameter = parameterOf({ file, node });
  const classes = new Set([
    ...values.map((value) => createdClass({ file, node: unwrap(value) })),
    ...(parameter === undefined ? [] : [declaredClass({ file, node: parameter })]),
  ]);
  if (classes.size !== 1) return null;
  return [...classes][0] ?? null;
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

const assignmentsIn = oncePerNode(({ file, node }) =>
  groupBy(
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
