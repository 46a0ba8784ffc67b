import { lineAt } from '../../core/place.js';
import { shortName } from '../../ir/php.js';
import { parsePhp } from '../../frontends/php/parse.js';
import {
  childOfType,
  childrenOfType,
  fieldOf,
  sourceOf,
  visitNodes,
  type PhpNode,
} from '../../frontends/php/syntax.js';
import type { ClassFact, DecoratorFact, FieldFact, FileFacts, FunctionFact, ParameterFact } from '../../ir/facts.js';
import { toArguments, toExpression, variableName } from './expressions.js';
import type { Reader } from './reader.js';
import { toSteps } from './steps.js';

interface FileReader extends Reader {
  readonly functions: FunctionFact[];
}

/**
 * Returns the facts that replaying a migration or reading an entity needs. Unlike the analysis, the replay goes by
 * short class names, and takes named arguments as one object, as TypeScript's decorators have them.
 */
export function readPhp(file: string, text: string): FileFacts {
  const tree = parsePhp(text);
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const reader: FileReader = {
    tree,
    functions: [],
    lineOf: (offset) => lineAt(lineStarts, offset),
    addClosure: (node) => addFunction(reader, node, null),
  };
  const classes: ClassFact[] = [];
  visitNodes(tree.root, (node) => {
    if (node.type !== 'class_declaration' && node.type !== 'anonymous_class') return true;
    classes.push(toClass(reader, node, classes.length));
    return false;
  });
  const { functions } = reader;
  return {
    file,
    imports: [],
    exports: [],
    interfaces: [],
    aliases: [],
    enums: [],
    declarations: {},
    top: [],
    functions,
    classes,
    lineStarts,
  };
}

function toClass(reader: FileReader, node: PhpNode, id: number): ClassFact {
  const name = fieldOf(node, 'name');
  const body = fieldOf(node, 'body');
  return {
    id,
    name: name === undefined ? null : sourceOf(reader.tree, name),
    line: reader.lineOf((name ?? node).start),
    start: node.start,
    end: node.end,
    isAbstract: false,
    typeParameters: [],
    base: null,
    baseArgs: [],
    interfaces: [],
    decorators: attributesOf(reader, node),
    fields: (body?.children ?? []).flatMap((member) => fieldsOf(reader, member)),
    methods: childrenOfType(body, 'method_declaration').map((method) => ({
      name: sourceOf(reader.tree, fieldOf(method, 'name')),
      id: addFunction(reader, method, null),
    })),
    constructorId: null,
  };
}

/** Constants, properties, and the constructor's parameters that are mapped columns. */
function fieldsOf(reader: Reader, member: PhpNode): readonly FieldFact[] {
  const promoted = childrenOfType(fieldOf(member, 'parameters'), 'property_promotion_parameter').map((parameter) => ({
    name: variableName(reader, fieldOf(parameter, 'name')),
    type: null,
    value: null,
    decorators: attributesOf(reader, parameter),
    isStatic: false,
  }));
  const declared = member.children
    .filter(({ type }) => type === 'const_element' || type === 'property_element')
    .map(({ type, children: [name, value] }) => ({
      name: variableName(reader, name),
      type: null,
      value: value === undefined ? null : toExpression(reader, value),
      decorators: attributesOf(reader, member),
      isStatic: type === 'const_element',
    }));
  return [...promoted.filter(({ decorators }) => decorators.length > 0), ...declared];
}

function attributesOf(reader: Reader, node: PhpNode): readonly DecoratorFact[] {
  return childrenOfType(fieldOf(node, 'attributes'), 'attribute_group')
    .flatMap((group) => childrenOfType(group, 'attribute'))
    .map((attribute) => ({
      name: shortName(sourceOf(reader.tree, attribute.children[0])),
      isCalled: true,
      args: toArguments(reader, childOfType(attribute, 'arguments')),
      start: attribute.start,
      end: attribute.end,
      line: reader.lineOf(attribute.start),
    }));
}

function addFunction(reader: FileReader, node: PhpNode, parent: number | null): number {
  const name = sourceOf(reader.tree, fieldOf(node, 'name')) || null;
  const id = reader.functions.length;
  const body = fieldOf(node, 'body');
  const { start } = name === null ? node : (fieldOf(node, 'parameters') ?? node);
  const fact: FunctionFact = {
    id,
    name,
    parent,
    parameters: (fieldOf(node, 'parameters')?.children ?? []).map((parameter) => toParameter(reader, parameter)),
    body: [],
    start,
    end: node.end,
    nameEnd: node.end,
    line: reader.lineOf(start),
    classId: null,
    isAsync: false,
    isStatic: false,
    isAccessor: false,
    isOfObject: false,
    isArrow: true,
    hasBody: body !== undefined,
    returns: null,
    decorators: [],
  };
  // The id is taken first: the closures of the body come after it.
  reader.functions.push(fact);
  const inner: Reader = { ...reader, addClosure: (closure) => addFunction(reader, closure, id) };
  const isArrow = node.type === 'arrow_function' && body !== undefined;
  reader.functions[id] = {
    ...fact,
    body: isArrow ? [{ kind: 'return', value: toExpression(inner, body) }] : toSteps(inner, body),
  };
  return id;
}

function toParameter(reader: Reader, parameter: PhpNode): ParameterFact {
  const binding = { kind: 'name', name: variableName(reader, fieldOf(parameter, 'name')) } as const;
  return { binding, type: null, defaultValue: null, rest: false, decorators: [], isField: false };
}
