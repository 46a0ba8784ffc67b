/**
 * Decides whether two statements of one function can swap places without either seeing other values:
 *   $this->pricing->apply($order); $this->bus->dispatch(new Priced($order->getTotal()));
 * It compares the variables, objects and properties that each may change with those that the other uses, and follows
 * the project's methods for both. An object's id is taken to stay as it is once it has been written.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import {
  argumentsOf,
  contains,
  enclosingFunction,
  findAll,
  isCall,
  nameOf,
  ownPropertyName,
  parametersOf,
  type Located,
} from '../reading/source/nodes.js';
import { referenceTakers } from '../reading/source/references.js';
import { mentionsIn, type Mention } from '../reading/source/variables.js';
import type { PhpCode } from '../reading/trace/code.js';
import { assignedProperty } from '../reading/trace/entity-changes.js';
import { mayChangeState } from '../reading/trace/state-changes.js';
import { parameterOf } from '../reading/trace/types.js';

const IDENTIFIER = /^\$?(?:get)?(?:id|uuid|ulid)$/i;
const SCALAR_TYPE = /^\??(?:(?:int|string|float|bool|null)\|?)+$/;
/** The nodes whose value is a new scalar, whatever their operands are. */
const MAKES_SCALAR = /^(?:encapsed_string|heredoc|cast_expression|unary_op_expression)$/;

/** Returns a value that one of two statements may change and the other uses, or null if they are independent. */
export function findSharedValue(code: PhpCode, one: Located, other: Located): string | null {
  return findChangedRead(code, one, other) ?? findChangedRead(code, other, one);
}

function findChangedRead(code: PhpCode, writer: Located, reader: Located): string | null {
  const { file } = writer;
  const all = listMentions(code, { file, node: enclosingFunction(writer.node) ?? writer.node });
  const [own, used] = [writer, reader].map(({ node }) => all.filter((each) => contains(node, each.node))) as [
    Mention[],
    Mention[],
  ];
  const assigned = own.find(({ name, access }) => access !== 'read' && used.some((each) => each.name === name));
  if (assigned !== undefined) return assigned.name;
  const isObject = ({ node }: Mention): boolean => mayBeObject({ file, node });
  const earlier = all.filter((each) => each.node.end <= Math.max(writer.node.end, reader.node.end) && isObject(each));
  const objects = findAliases(used.filter(isObject), earlier, file.text);
  const changed = own.find(
    (each) => objects.has(each.name) && isObject(each) && mayChangeObject(code, { file, node: each.node }, new Set()),
  );
  return changed?.name ?? findChangedProperty(code, writer, reader);
}

function listMentions(code: PhpCode, { file, node }: Located): readonly Mention[] {
  return mentionsIn(file, node, referenceTakers(code.project));
}

/** False for a scalar, and for a variable of which only the id is taken. */
function mayBeObject(variable: Located): boolean {
  const { file, node } = variable;
  const { parent } = node;
  if (/^\$(?:id|\w+Id)$/.test(sourceOf(file, node))) return false;
  if (parent !== null && node.field === 'object' && IDENTIFIER.test(nameOf(file, parent)))
    return assignedProperty(parent.parent ?? parent) === parent;
  const parameter = parameterOf(variable);
  return parameter === undefined || !SCALAR_TYPE.test(sourceOf(file, fieldOf(parameter, 'type')));
}

/** Returns some variables with those that may share an object with them, as after `$message = new Placed($order)`. */
function findAliases(start: readonly Mention[], all: readonly Mention[], text: string): ReadonlySet<string> {
  const links = all.flatMap(({ name, node: { parent }, access }) => {
    if (access === 'read' || parent === null) return [];
    const source = parent.type === 'foreach_statement' ? parent.children[0] : fieldOf(parent, 'right');
    // What a service returns is not made of its arguments.
    if (source === undefined || text.startsWith('$this->', source.start)) return [];
    return all.filter(({ node }) => contains(source, node)).map((each) => [name, each.name] as const);
  });
  const names = new Set(start.map(({ name }) => name));
  for (const name of names) for (const link of links) if (link.includes(name)) link.forEach((each) => names.add(each));
  return names;
}

/** Whether the code around a variable may change its object, or one that it gets from it. */
function mayChangeObject(code: PhpCode, { file, node: variable }: Located, seen: Set<PhpNode>): boolean {
  for (let node = variable; node.parent !== null && !node.type.endsWith('_statement'); node = node.parent) {
    const { parent } = node;
    const place = { file, node: parent };
    if (
      MAKES_SCALAR.test(parent.type) ||
      (/^binary_expression$/.test(parent.type) && !sourceOf(file, parent).includes('??'))
    )
      return false;
    const property = assignedProperty(parent);
    if (property !== undefined) return contains(property, variable);
    if (node.field === 'object' && IDENTIFIER.test(nameOf(file, parent)) && isCall(parent)) return false;
    if (!isCall(parent) || parent.type === 'object_creation_expression') continue;
    const callees = findCallees(code, place);
    const isFollowed = node.field !== 'object' && callees.length > 0;
    if (isFollowed) return callees.some((callee) => mayChangeArgument(code, place, callee, variable, seen));
    if (mayChangeState(code, place)) return true;
    if (node.field !== 'object') return false;
  }
  return false;
}

function mayChangeArgument(code: PhpCode, call: Located, callee: Located, value: PhpNode, seen: Set<PhpNode>): boolean {
  const given = argumentsOf(call.node);
  const index = given.findIndex((each) => contains(each, value));
  const isNamed = given.some((each) => fieldOf(each, 'name') !== undefined);
  const parameters = parametersOf(callee.node);
  const candidates = isNamed ? parameters : parameters.slice(Math.min(index, parameters.length - 1), index + 1);
  const all = listMentions(code, callee);
  return candidates.some((parameter) => {
    if (seen.has(parameter) || SCALAR_TYPE.test(sourceOf(callee.file, fieldOf(parameter, 'type')))) return false;
    seen.add(parameter);
    const objects = all.filter(({ node }) => mayBeObject({ ...callee, node }));
    const own = objects.filter(({ name }) => name === nameOf(callee.file, parameter));
    const names = findAliases(own, objects, callee.file.text);
    return objects.some(({ name, node }) => names.has(name) && mayChangeObject(code, { ...callee, node }, seen));
  });
}

/** Returns the project's methods and listeners that a call runs in this process. */
function findCallees(code: PhpCode, call: Located): readonly Located[] {
  const resolved = code.resolved(call);
  const own = resolved?.callee.kind === 'project' ? resolved.callee.functions : [];
  const listeners = code.isPublish(call) ? [] : (resolved?.deliveries ?? []).flatMap((each) => each.listeners);
  return [...own, ...listeners]
    .filter(({ span }) => !code.isGenerated(span.file))
    .flatMap(({ span }) => code.project.functionAt(span) ?? []);
}

/** Returns a property that one statement assigns and the other reads, in the methods that they run. */
function findChangedProperty(code: PhpCode, writer: Located, reader: Located): string | null {
  const keyOf = ({ file, node }: Located): string | null => {
    if (node.type === 'scoped_property_access_expression') return nameOf(file, node);
    const name = ownPropertyName(file, node);
    return name === null ? null : `${file.path} ${name}`;
  };
  const read = new Set(listNodesRun(code, reader).map(keyOf));
  for (const { file, node } of listNodesRun(code, writer)) {
    const property = assignedProperty(node);
    const key = property === undefined ? null : keyOf({ file, node: property });
    if (key !== null && read.has(key)) return sourceOf(file, property);
  }
  return null;
}

/** Returns the nodes of a statement and of the methods that it runs. What a constructor sets belongs to a new object. */
function listNodesRun(code: PhpCode, statement: Located): readonly Located[] {
  const roots = new Map([[statement.node, statement]]);
  const nodes: Located[] = [];
  for (const { file, node: root } of roots.values()) {
    const own = findAll([root], () => true).map((node) => ({ file, node }));
    const calls = own.filter(({ node }) => isCall(node) && node.type !== 'object_creation_expression');
    for (const callee of calls.flatMap((call) => findCallees(code, call))) roots.set(callee.node, callee);
    for (const each of own) nodes.push(each);
  }
  return nodes;
}
