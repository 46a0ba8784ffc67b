import { ts } from '../../core/typescript.js';
import {
  EXPORTED,
  type ClassFact,
  type DecoratorFact,
  type FieldFact,
  type FileFacts,
  type FunctionFact,
  type InterfaceFact,
  type ParameterFact,
  type Step,
} from '../../ir/facts.js';
import { isDeclaration } from '../../workspace/paths.js';
import { declaredType, importsInComments, typesInComments } from './comments.js';
import { addConstructors } from './constructors.js';
import { propertyName, readExpression, type Declarations } from './expressions.js';
import { readModule } from './modules.js';
import { functionName, withCasts } from './names.js';
import { readBinding, readStatements } from './statements.js';
import { dottedName, membersOf, toType, typeFact } from './types.js';

/** Facts of one parsed file. */
export function readFacts(file: string, source: ts.SourceFile): FileFacts {
  const reader = new FileReader(source);
  const module = readModule(source);
  for (const named of importsInComments(source))
    if (!module.imports.some(({ local }) => local === named.local)) module.imports.push(named);
  const types = typesOf(source);
  const top = readStatements(source.statements, reader);
  // A class within a function is known by its name, unless that means something else at the top of the file.
  for (const [name, id] of reader.nestedClasses)
    if (!module.imports.some(({ local }) => local === name)) reader.declarations[name] ??= { kind: 'class', id };
  addConstructors({ top, functions: reader.functions, classes: reader.classes, declarations: reader.declarations });
  return {
    file,
    ...module,
    top,
    functions: reader.functions,
    classes: reader.classes,
    declarations: reader.declarations,
    interfaces: types.flatMap(({ name, node }) =>
      ts.isInterfaceDeclaration(node) ? [readInterface(name, node, reader)] : [],
    ),
    aliases: [
      ...types.flatMap(({ name, node }) =>
        ts.isTypeAliasDeclaration(node)
          ? [
              {
                name,
                type: toType(node.type),
                parameters: (node.typeParameters ?? []).map((parameter) => parameter.name.text),
              },
            ]
          : [],
      ),
      ...typesInComments(source),
    ],
    enums: source.statements.filter(ts.isEnumDeclaration).map(readEnum),
    lineStarts: source.getLineStarts(),
  };
}

/** Collects functions and classes as the expression reader meets them; the enclosing function and class are on a stack. */
class FileReader implements Declarations {
  readonly functions: FunctionFact[] = [];
  readonly classes: ClassFact[] = [];
  readonly declarations: Record<string, { kind: 'function' | 'class'; id: number }> = Object.create(null) as Record<
    string,
    never
  >;
  readonly nestedClasses = new Map<string, number>();
  private readonly enclosing: number[] = [];
  private readonly enclosingClass: number[] = [];

  constructor(private readonly source: ts.SourceFile) {}

  lineOf(node: ts.Node): number {
    return this.source.getLineAndCharacterOfPosition(this.startOf(node)).line + 1;
  }

  isNested(): boolean {
    return this.enclosing.length > 0;
  }

  startOf(node: ts.Node): number {
    return node.getStart(this.source); // without the file, it climbs the whole tree to find it
  }

  functionOf(node: ts.FunctionLikeDeclaration): number {
    const id = this.functions.length;
    const parent = this.enclosing.at(-1) ?? null;
    const field = fieldOfClass(node);
    const isMethod = field !== null || (ts.isClassElement(node) && !ts.isArrowFunction(node));
    this.functions.push(null as unknown as FunctionFact); // the place is taken; children come after
    if (ts.isFunctionDeclaration(node) && node.name !== undefined) this.declareFunction(node.name.text, node, id);
    else if (isUnnamedDefault(node)) this.declarations[EXPORTED] ??= { kind: 'function', id };
    this.enclosing.push(id);
    const fact: FunctionFact = {
      id,
      parent,
      line: this.lineOf(nameNode(node)),
      start: this.startBehindDecorators(node),
      end: node.end,
      name: functionName(node),
      nameEnd: nameNode(node).end,
      classId: isMethod ? (this.enclosingClass.at(-1) ?? null) : null,
      // `this: Order` says what `this` is; nobody gives it.
      parameters: node.parameters
        .filter(({ name }) => !(ts.isIdentifier(name) && name.text === 'this'))
        .map((parameter) => this.parameterOf(parameter)),
      body: this.bodyOf(node),
      isAsync: hasModifier(node, ts.SyntaxKind.AsyncKeyword),
      isStatic: hasModifier(field ?? node, ts.SyntaxKind.StaticKeyword),
      isAccessor: ts.isAccessor(node),
      isArrow: ts.isArrowFunction(node),
      isOfObject: isMethod && this.enclosingClass.length > 0 && ts.isObjectLiteralExpression(node.parent),
      ...(ts.isFunctionExpression(node) && node.name !== undefined ? { selfName: node.name.text } : {}),
      hasBody: node.body !== undefined,
      returns: declaredType(node),
      decorators: this.decoratorsOf(field ?? node),
    };
    this.enclosing.pop();
    this.functions[id] = fact;
    return id;
  }

  /** What a name means at the top of the file: no function that lies within another, and of overloads the one that has a body. */
  private declareFunction(name: string, { body }: ts.FunctionDeclaration, id: number): void {
    const known = this.declarations[name];
    const isOverload = known?.kind === 'function' && this.functions[known.id]?.hasBody === false && body !== undefined;
    if (!this.isNested() && (known === undefined || isOverload)) this.declarations[name] = { kind: 'function', id };
  }

  private startBehindDecorators(node: ts.FunctionLikeDeclaration): number {
    const decorators = ts.canHaveDecorators(node) ? (ts.getDecorators(node) ?? []) : [];
    const last = decorators.at(-1);
    if (last === undefined) return this.startOf(node);
    return this.startOf(
      node.modifiers?.find((modifier) => !ts.isDecorator(modifier) && modifier.pos >= last.end) ?? nameNode(node),
    );
  }

  private bodyOf(node: ts.FunctionLikeDeclaration): Step[] {
    const body = node.body;
    if (body === undefined) return [];
    if (ts.isBlock(body)) return readStatements(body.statements, this);
    return [{ kind: 'return', value: readExpression(body, this) }];
  }

  classOf(node: ts.ClassLikeDeclaration): number {
    const id = this.classes.length;
    this.classes.push(null as unknown as ClassFact);
    if (node.name !== undefined && this.isNested()) this.nestedClasses.set(node.name.text, id);
    else if (node.name !== undefined) this.declarations[node.name.text] ??= { kind: 'class', id };
    else if (isUnnamedDefault(node)) this.declarations[EXPORTED] ??= { kind: 'class', id };
    this.enclosingClass.push(id);
    const methods: { name: string; id: number }[] = [];
    const fields: FieldFact[] = [];
    let constructorId: number | null = null;
    for (const member of node.members) {
      const name = member.name === undefined ? null : propertyName(member.name);
      if (ts.isConstructorDeclaration(member)) {
        if (member.body !== undefined) constructorId = this.functionOf(member);
      } else if (ts.isMethodDeclaration(member) || ts.isAccessor(member)) {
        const method = this.functionOf(member);
        if (name !== null && member.body !== undefined) methods.push({ name, id: method });
      } else if (ts.isPropertyDeclaration(member) && name !== null) {
        fields.push(this.fieldOf(member, name));
      }
    }
    const heritage = (token: ts.SyntaxKind): readonly ts.ExpressionWithTypeArguments[] =>
      node.heritageClauses?.find((clause) => clause.token === token)?.types ?? [];
    const base = heritage(ts.SyntaxKind.ExtendsKeyword)[0];
    this.classes[id] = {
      id,
      name: node.name?.text ?? null,
      line: this.lineOf(node.name ?? node),
      start: this.startOf(node),
      end: node.end,
      isAbstract: hasModifier(node, ts.SyntaxKind.AbstractKeyword),
      typeParameters: (node.typeParameters ?? []).map((p) => p.name.text),
      base: base === undefined ? null : readExpression(base.expression, this),
      baseArgs: (base?.typeArguments ?? []).flatMap((type) => typeFact(type) ?? []),
      interfaces: heritage(ts.SyntaxKind.ImplementsKeyword).flatMap((type) => typeFact(type) ?? []),
      decorators: this.decoratorsOf(node),
      fields,
      methods,
      constructorId,
    };
    this.enclosingClass.pop();
    return id;
  }

  private fieldOf(node: ts.PropertyDeclaration, name: string): FieldFact {
    return {
      name,
      type: declaredType(node),
      value: node.initializer === undefined ? null : readExpression(node.initializer, this),
      decorators: this.decoratorsOf(node),
      isStatic: hasModifier(node, ts.SyntaxKind.StaticKeyword),
    };
  }

  private parameterOf(node: ts.ParameterDeclaration): ParameterFact {
    return {
      binding: readBinding(node.name, this),
      type: declaredType(node),
      rest: node.dotDotDotToken !== undefined,
      defaultValue: node.initializer === undefined ? null : readExpression(node.initializer, this),
      decorators: this.decoratorsOf(node),
      isField: ts.isParameterPropertyDeclaration(node, node.parent),
    };
  }

  private decoratorsOf(node: ts.Node): DecoratorFact[] {
    const decorators = ts.canHaveDecorators(node) ? (ts.getDecorators(node) ?? []) : [];
    return decorators.flatMap((decorator) => {
      const { expression } = decorator;
      const call = ts.isCallExpression(expression) ? expression : null;
      const name = dottedName(call?.expression ?? expression);
      if (name === null) return [];
      return [
        {
          name,
          isCalled: call !== null,
          args: (call?.arguments ?? []).map((arg) => readExpression(arg, this)),
          start: this.startOf(decorator),
          end: decorator.end,
          line: this.lineOf(expression),
        },
      ];
    });
  }
}

/** `place = async (order: Order) => { … };` in a class: the property. */
function fieldOfClass(node: ts.FunctionLikeDeclaration): ts.PropertyDeclaration | null {
  const written = withCasts(node);
  const { parent } = written;
  return ts.isPropertyDeclaration(parent) && parent.initializer === written ? parent : null;
}

/** `export default class { … }`, `export default function () { … }`. */
function isUnnamedDefault(node: ts.Node): boolean {
  return (
    (ts.isClassDeclaration(node) || ts.isFunctionDeclaration(node)) && hasModifier(node, ts.SyntaxKind.DefaultKeyword)
  );
}

function nameNode(node: ts.FunctionLikeDeclaration): ts.Node {
  return node.name ?? node;
}

function hasModifier(node: ts.Node, kind: ts.SyntaxKind): boolean {
  return ts.canHaveModifiers(node) && (ts.getModifiers(node) ?? []).some((modifier) => modifier.kind === kind);
}

function readInterface(name: string, node: ts.InterfaceDeclaration, reader: FileReader): InterfaceFact {
  return {
    name,
    line: reader.lineOf(node.name),
    members: membersOf(node.members),
    bases: (node.heritageClauses ?? []).flatMap((clause) => clause.types.flatMap((type) => typeFact(type) ?? [])),
  };
}

/** A type that a file declares, by the name that other files know it by. */
interface DeclaredType {
  readonly name: string;
  readonly node: ts.InterfaceDeclaration | ts.TypeAliasDeclaration;
}

/** The types of a file: those at its top and, where it only declares, those within: `Cloudflare.Env` of `declare namespace Cloudflare { interface Env {…} }`, also where `declare global` stands around it. */
function typesOf(source: ts.SourceFile): readonly DeclaredType[] {
  const isWithin = isDeclaration(source.fileName);
  const typesIn = (statements: readonly ts.Statement[], around: string): readonly DeclaredType[] =>
    statements.flatMap((node): readonly DeclaredType[] => {
      if (ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node))
        return [{ name: around + node.name.text, node }];
      if (
        !isWithin ||
        !ts.isModuleDeclaration(node) ||
        !ts.isIdentifier(node.name) ||
        node.body === undefined ||
        !ts.isModuleBlock(node.body)
      )
        return [];
      return typesIn(
        node.body.statements,
        (node.flags & ts.NodeFlags.GlobalAugmentation) === 0 ? `${around}${node.name.text}.` : around,
      );
    });
  return typesIn(source.statements, '');
}

function readEnum(node: ts.EnumDeclaration): FileFacts['enums'][number] {
  return {
    name: node.name.text,
    members: node.members.flatMap((member) => {
      const name = propertyName(member.name);
      return name === null
        ? []
        : [
            {
              name,
              value:
                member.initializer !== undefined && ts.isStringLiteralLike(member.initializer)
                  ? member.initializer.text
                  : null,
            },
          ];
    }),
  };
}
