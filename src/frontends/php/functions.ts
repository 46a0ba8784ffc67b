import { lineAt } from '../../core/place.js';
import type { FunctionFact, ParameterFact, Step, TypeFact } from '../../ir/facts.js';
import { readAttributes } from './attributes.js';
import { type ClassContext, type Context, type FileContext } from './context.js';
import { readExpression } from './expressions.js';
import { readBlock } from './statements.js';
import { childOfType, docCommentOf, fieldOf, sourceOf, type PhpNode } from './syntax.js';
import { isVague, readDocType, readType } from './types.js';

/** Returns the context of code that is in no function. */
export function outerContext(file: FileContext, cls: ClassContext | null): Context {
  return { file, cls, functionId: null, variables: new Map(), hoisted: [], loops: [] };
}

/** Reads a method, function or closure, and returns its id. Its range leaves out the attributes. */
export function readFunction(outer: Context, node: PhpNode): number {
  const { file, cls } = outer;
  const id = file.functions.length;
  // Reserved first: a closure inside gets a later id.
  file.functions.length += 1;
  const name = fieldOf(node, 'name');
  const context: Context = { ...outerContext(file, cls), functionId: id };
  const comment = docCommentOf(file.tree, node);
  const parameters = (fieldOf(node, 'parameters')?.children ?? []).map((each) => readParameter(context, each, comment));
  const captured = childOfType(node, 'anonymous_function_use_clause')?.children ?? [];
  for (const variable of captured) context.variables.set(sourceOf(file.tree, variable).replace(/^&\s*/, ''), null);
  const start = startOf(file, node);
  const returns = readType(context, fieldOf(node, 'return_type'));
  const fact: FunctionFact = {
    id,
    start,
    end: node.end,
    name: name === undefined ? null : sourceOf(file.tree, name),
    nameEnd: name?.end ?? node.end,
    classId: node.type === 'method_declaration' ? (cls?.id ?? null) : null,
    parent: name === undefined ? outer.functionId : null,
    line: lineAt(file.lineStarts, start),
    parameters,
    body: withHoisted(context, readBody(context, node)),
    isAsync: false,
    isStatic: node.type === 'method_declaration' && childOfType(node, 'static_modifier') !== undefined,
    isAccessor: false,
    isHidden: /^(?:private|protected)$/.test(sourceOf(file.tree, childOfType(node, 'visibility_modifier'))),
    isArrow: name === undefined,
    isOfObject: false,
    hasBody: fieldOf(node, 'body') !== undefined,
    returns: documented(returns, () => readDocType(context, comment, { tag: 'return', at: start })),
    decorators: readAttributes(context, node),
  };
  file.functions[id] = fact;
  return id;
}

function startOf({ tree }: FileContext, node: PhpNode): number {
  const attributes = fieldOf(node, 'attributes');
  if (attributes === undefined) return node.start;
  const [gap = ''] = /^(?:\s|\/\*[^]*?\*\/|(?:\/\/|#).*)*/.exec(tree.text.slice(attributes.end, node.end)) ?? [];
  return attributes.end + gap.length;
}

function readBody(context: Context, node: PhpNode): readonly Step[] {
  const body = fieldOf(node, 'body');
  return node.type === 'arrow_function'
    ? [{ kind: 'return', value: readExpression(context, body ?? null) }]
    : readBlock(context, body);
}

export function withHoisted({ hoisted }: Context, body: readonly Step[]): readonly Step[] {
  const declare = (name: string): Step => ({
    kind: 'declare',
    binding: { kind: 'name', name },
    type: null,
    value: null,
  });
  return hoisted.length === 0 ? body : [...hoisted.map(declare), ...body];
}

/** Returns the declared type, or that of the doc comment where it says more. */
export function documented(declared: TypeFact | null, readComment: () => TypeFact | null): TypeFact | null {
  return isVague(declared) ? (readComment() ?? declared) : declared;
}

function readParameter(context: Context, node: PhpNode, comment: string): ParameterFact {
  const name = sourceOf(context.file.tree, fieldOf(node, 'name')).replace(/^&\s*/, '');
  const defaultValue = fieldOf(node, 'default_value');
  context.variables.set(name, null);
  return {
    binding: { kind: 'name', name },
    type: documented(readType(context, fieldOf(node, 'type')), () =>
      readDocType(context, comment, { tag: 'param', variable: name, at: node.start }),
    ),
    defaultValue: defaultValue === undefined ? null : readExpression(context, defaultValue),
    rest: node.type === 'variadic_parameter',
    decorators: readAttributes(context, node),
    isField: node.type === 'property_promotion_parameter',
  };
}
