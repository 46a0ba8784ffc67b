import { lineAt } from '../../core/place.js';
import type { ClassFact, FieldFact, FunctionFact, InterfaceFact, Step } from '../../ir/facts.js';
import { readAttributes } from './attributes.js';
import { rangeOf, reference, type Context, type FileContext, type TraitMethod } from './context.js';
import { readExpression } from './expressions.js';
import { documented, outerContext, readFunction } from './functions.js';
import { classNameOf, nameScopeAt } from './names.js';
import { shortName } from '../../ir/php.js';
import { childOfType, childrenOfType, docCommentOf, fieldOf, sourceOf, type PhpNode } from './syntax.js';
import { classType, isVague, readDocType, readType } from './types.js';

/** Returns the fully qualified name that a class, interface, trait or enum declares. */
export function declaredName({ tree }: FileContext, node: PhpNode): string {
  const { namespace } = nameScopeAt(tree, node.start);
  const name = sourceOf(tree, fieldOf(node, 'name')) || `class@${node.start}`;
  return namespace === '' ? name : `${namespace}\\${name}`;
}

function namesIn({ tree }: FileContext, clause: PhpNode | undefined): readonly string[] {
  return (clause?.children ?? []).filter(({ type }) => type !== 'use_list').map((name) => classNameOf(tree, name));
}

/** Reads a class, an enum, or a trait as an abstract class, and returns its id. */
export function readClass(file: FileContext, node: PhpNode): number {
  const id = file.classes.length;
  file.classes.length += 1;
  const body = fieldOf(node, 'body');
  const uses = childrenOfType(body, 'use_declaration');
  const [base = null] = namesIn(file, childOfType(node, 'base_clause'));
  const name = declaredName(file, node);
  const context = outerContext(file, { id, name, base, aliases: new Map(uses.flatMap((use) => aliasesOf(file, use))) });
  const methods = childrenOfType(body, 'method_declaration').map(
    (method) => file.functions[readFunction(context, method)] as FunctionFact,
  );
  const constructor = methods.find((method) => method.name === '__construct');
  const fact: ClassFact = {
    id,
    ...rangeOf(node),
    name: node.type === 'anonymous_class' ? null : shortName(name),
    qualifiedName: name,
    line: lineAt(file.lineStarts, (fieldOf(node, 'name') ?? node).start),
    isAbstract: node.type === 'trait_declaration' || childOfType(node, 'abstract_modifier') !== undefined,
    typeParameters: [],
    base: base === null ? null : reference(file, base, node),
    baseArgs: [],
    traits: uses.flatMap((use) => namesIn(file, use)).map((trait) => reference(file, trait, node)),
    interfaces: namesIn(file, childOfType(node, 'class_interface_clause')).map((each) => classType(context, each)),
    decorators: readAttributes(context, node),
    fields: readFields(context, body, constructor),
    constructorId: constructor?.id ?? null,
    methods: methods
      .filter((method) => method !== constructor)
      .map((method) => ({ name: method.name ?? '', id: method.id })),
  };
  file.classes[id] = fact;
  return id;
}

type AliasEntry = readonly [alias: string, original: TraitMethod];

/** `use A, B { A::handle as doHandle; }`. Without a trait's name, the method is taken from the first trait. */
function aliasesOf(file: FileContext, use: PhpNode): readonly AliasEntry[] {
  return childrenOfType(childOfType(use, 'use_list'), 'use_as_clause').flatMap(({ children }): AliasEntry[] => {
    const [original, alias] = [children[0], children.at(-1)];
    if (original === undefined || alias?.type !== 'name' || alias === original) return [];
    const [scope, method = original] = original.children;
    const trait = scope === undefined ? namesIn(file, use)[0] : classNameOf(file.tree, scope);
    return trait === undefined ? [] : [[sourceOf(file.tree, alias), { trait, method: sourceOf(file.tree, method) }]];
  });
}

/**
 * A property that the constructor sets from a parameter gets that parameter as its value, whatever its own type:
 * autowiring goes by the parameter's name.
 */
function readFields(
  context: Context,
  body: PhpNode | undefined,
  constructor: FunctionFact | undefined,
): readonly FieldFact[] {
  const injected = injectedProperties(constructor);
  const properties = childrenOfType(body, 'property_declaration').flatMap((each) => readProperties(context, each));
  return [...properties.filter(({ name }) => !injected.has(name)), ...readConstants(context, body)];
}

function injectedProperties(constructor: FunctionFact | undefined): ReadonlySet<string> {
  const typed = new Set(
    constructor?.parameters.flatMap(({ binding, type }) =>
      binding.kind === 'name' && type !== null ? binding.name : [],
    ),
  );
  const injectedBy = (step: Step): readonly string[] => {
    if (step.kind !== 'expression' || step.expression.kind !== 'assign') return [];
    const { target, value } = step.expression;
    return target.kind === 'member' && target.object.kind === 'this' && value.kind === 'name' && typed.has(value.name)
      ? [target.name]
      : [];
  };
  return new Set(constructor?.body.flatMap(injectedBy));
}

function readProperties(context: Context, declaration: PhpNode): readonly FieldFact[] {
  const { tree } = context.file;
  const type = documented(readType(context, fieldOf(declaration, 'type')), () =>
    readDocType(context, docCommentOf(tree, declaration), { tag: 'var', at: declaration.start }),
  );
  return childrenOfType(declaration, 'property_element').map((element) => {
    const value = fieldOf(element, 'default_value');
    // A list that starts empty holds what the code puts there, which says more than its type.
    const isFilled = value?.type === 'array_creation_expression' && isAppendedTo(context, element);
    const itemType = isFilled && type?.kind === 'array' && !isVague(type) ? type.args[0] : undefined;
    return {
      name: sourceOf(tree, fieldOf(element, 'name')),
      type: isFilled ? null : type,
      ...(itemType !== undefined && { itemType }),
      value: value === undefined || value.type === 'null' ? null : readExpression(context, value),
      decorators: [],
      isStatic: childOfType(declaration, 'static_modifier') !== undefined,
    };
  });
}

/** Whether a file has `$this->name[] = …` for a property. */
function isAppendedTo({ file: { tree } }: Context, element: PhpNode): boolean {
  const name = sourceOf(tree, fieldOf(element, 'name')).slice(1);
  return tree.text.includes(`$this->${name}[] =`);
}

function readConstants(context: Context, body: PhpNode | undefined): readonly FieldFact[] {
  const elements = childrenOfType(body, 'const_declaration').flatMap((each) => childrenOfType(each, 'const_element'));
  return elements.map(({ children: [name, value] }) => ({
    name: sourceOf(context.file.tree, name),
    type: null,
    value: readExpression(context, value ?? null),
    decorators: [],
    isStatic: true,
  }));
}

export function readInterface(file: FileContext, node: PhpNode): InterfaceFact {
  const name = declaredName(file, node);
  const context = outerContext(file, { id: -1, name, base: null, aliases: new Map() });
  const body = fieldOf(node, 'body');
  return {
    name,
    line: lineAt(file.lineStarts, node.start),
    bases: namesIn(file, childOfType(node, 'base_clause')).map((base) => classType(context, base)),
    members: childrenOfType(body, 'method_declaration').map((method) => ({
      name: sourceOf(file.tree, fieldOf(method, 'name')),
      type: documented(readType(context, fieldOf(method, 'return_type')), () =>
        readDocType(context, docCommentOf(file.tree, method), { tag: 'return', at: method.start }),
      ),
      isMethod: true,
    })),
    constants: readConstants(context, body),
    decorators: readAttributes(context, node),
  };
}
