import { ts } from '../../core/typescript.js';
import {
  EXPORTED,
  type BindingFact,
  type Expression,
  type PropertyFact,
  type Range,
  type Step,
} from '../../ir/facts.js';
import { declaredType } from './comments.js';
import { propertyName, readExpression, wellKnown, type Declarations } from './expressions.js';
import { exportTarget, isExportsName } from './modules.js';

/** Steps of a list of statements, in order. Declarations of functions and classes are handed to `declarations`. */
export function readStatements(statements: readonly ts.Statement[], declarations: Declarations): Step[] {
  const used = statements.findIndex(isUsing);
  if (used >= 0) return readUsing(statements, used, declarations);
  return hoisted(
    statements.flatMap((statement) => readStatement(statement, declarations)),
    statements,
  );
}

function isUsing(statement: ts.Statement): boolean {
  return ts.isVariableStatement(statement) && (statement.declarationList.flags & ts.NodeFlags.Using) !== 0;
}

/** `await using lock = take();`: what is behind it runs, and then what disposes of it, however that ends. */
function readUsing(statements: readonly ts.Statement[], index: number, declarations: Declarations): Step[] {
  const { declarationList: list } = statements[index] as ts.VariableStatement;
  const isAwaited = (list.flags & ts.NodeFlags.AwaitUsing) === ts.NodeFlags.AwaitUsing;
  const disposals = list.declarations.toReversed().flatMap((node): Step[] => {
    if (!ts.isIdentifier(node.name)) return [];
    const range = { start: declarations.startOf(node), end: node.end };
    const callee: Expression = {
      kind: 'member',
      ...range,
      object: { kind: 'name', ...range, name: node.name.text },
      name: wellKnown(isAwaited ? 'asyncDispose' : 'dispose'),
    };
    return [
      {
        kind: 'expression',
        expression: {
          kind: 'call',
          ...range,
          callee,
          args: [],
          typeArgs: [],
          line: declarations.lineOf(node),
          awaited: isAwaited,
          waited: isAwaited,
          discarded: true,
          kept: null,
          tagged: false,
        },
      },
    ];
  });
  const declared = list.declarations.map((node) => readDeclaration(node, declarations));
  const block = readStatements(statements.slice(index + 1), declarations);
  return [
    ...readStatements(statements.slice(0, index), declarations),
    ...declared,
    { kind: 'try', block, handler: null, finalizer: disposals },
  ];
}

/** Functions that are declared among statements are there from the start. */
function hoisted(steps: Step[], statements: readonly ts.Statement[]): Step[] {
  if (!statements.some(ts.isFunctionDeclaration)) return steps;
  const isDeclared = (step: Step): boolean => step.kind === 'declare' && step.isHoisted === true;
  return [...steps.filter(isDeclared), ...steps.filter((step) => !isDeclared(step))];
}

function readStatement(node: ts.Statement, declarations: Declarations): Step[] {
  const read = (expression: ts.Expression): Expression => readExpression(expression, declarations);
  const body = (statement: ts.Statement | undefined): Step[] =>
    statement === undefined ? [] : readStatement(statement, declarations);
  if (ts.isExpressionStatement(node))
    return [readExported(node.expression, declarations) ?? { kind: 'expression', expression: read(node.expression) }];
  if (ts.isVariableStatement(node))
    return node.declarationList.declarations.map((d) => readDeclaration(d, declarations));
  if (ts.isReturnStatement(node))
    return [{ kind: 'return', value: node.expression === undefined ? null : read(node.expression) }];
  if (ts.isThrowStatement(node)) return [{ kind: 'throw', value: read(node.expression) }];
  if (ts.isBreakStatement(node) || ts.isContinueStatement(node))
    return [
      {
        kind: 'jump',
        by: ts.isBreakStatement(node) ? 'break' : 'continue',
        ...(node.label === undefined ? {} : { label: node.label.text }),
      },
    ];
  if (ts.isBlock(node)) return [{ kind: 'block', body: readStatements(node.statements, declarations) }];
  if (ts.isLabeledStatement(node)) return readLabelled(body(node.statement), node.label.text);
  if (ts.isIfStatement(node))
    return [
      { kind: 'if', test: read(node.expression), then: body(node.thenStatement), otherwise: body(node.elseStatement) },
    ];
  if (ts.isTryStatement(node)) {
    return [
      {
        kind: 'try',
        block: readStatements(node.tryBlock.statements, declarations),
        handler:
          node.catchClause === undefined ? null : readStatements(node.catchClause.block.statements, declarations),
        finalizer: node.finallyBlock === undefined ? null : readStatements(node.finallyBlock.statements, declarations),
      },
    ];
  }
  if (ts.isSwitchStatement(node)) {
    return [
      {
        kind: 'switch',
        subject: read(node.expression),
        hasDefault: node.caseBlock.clauses.some(ts.isDefaultClause),
        labels: node.caseBlock.clauses.map((clause) => (ts.isDefaultClause(clause) ? null : read(clause.expression))),
        cases: node.caseBlock.clauses.map((clause) => readStatements(clause.statements, declarations)),
      },
    ];
  }
  if (ts.isIterationStatement(node, false)) return [readLoop(node, declarations)];
  if (ts.isFunctionDeclaration(node)) return readFunction(node, declarations);
  if (ts.isClassDeclaration(node)) {
    const value: Expression = {
      start: declarations.startOf(node),
      end: node.end,
      kind: 'class',
      id: declarations.classOf(node),
    };
    const blocks = node.members
      .filter(ts.isClassStaticBlockDeclaration)
      .map((block): Step => ({ kind: 'block', body: readStatements(block.body.statements, declarations) }));
    return node.name === undefined || !declarations.isNested()
      ? blocks
      : [
          { kind: 'declare', binding: { kind: 'name', name: node.name.text }, type: null, value, isHoisted: true },
          ...blocks,
        ];
  }
  if (ts.isModuleDeclaration(node)) return readNamespace(node, declarations);
  if (ts.isExportAssignment(node))
    return [{ kind: 'declare', binding: { kind: 'name', name: EXPORTED }, type: null, value: read(node.expression) }];
  return [];
}

/** A loop, with what is before its first round, or a block, by its name. */
function readLabelled(steps: readonly Step[], label: string): Step[] {
  const [step] = steps;
  if (step?.kind === 'loop') return [{ ...step, label }];
  const last = step?.kind === 'block' ? step.body.at(-1) : undefined;
  const isLoop = step?.kind === 'block' && last?.kind === 'loop' && last.binding === null;
  return isLoop
    ? [{ ...step, body: [...step.body.slice(0, -1), { ...last, label }] }]
    : [{ kind: 'block', body: steps, label }];
}

/** A function that is declared in another closes over what that has. */
function readFunction(node: ts.FunctionDeclaration, declarations: Declarations): Step[] {
  const range = { start: declarations.startOf(node), end: node.end };
  const id = declarations.functionOf(node);
  if (node.name === undefined || node.body === undefined || !declarations.isNested()) return [];
  return [
    {
      kind: 'declare',
      binding: { kind: 'name', name: node.name.text },
      type: null,
      value: { kind: 'function', ...range, id },
      isHoisted: true,
    },
  ];
}

/** What stands in a namespace, as if it stood around it, and an object of what that exports. */
function readNamespace(node: ts.ModuleDeclaration, declarations: Declarations): Step[] {
  const { body } = node;
  if (body === undefined || hasModifier(node, ts.SyntaxKind.DeclareKeyword)) return [];
  if (ts.isModuleDeclaration(body)) return readNamespace(body, declarations);
  if (!ts.isModuleBlock(body)) return [];
  const range = { start: declarations.startOf(node), end: node.end };
  const properties = body.statements
    .filter((statement) => hasModifier(statement, ts.SyntaxKind.ExportKeyword))
    .flatMap((statement) => membersOf(statement, range));
  const object: Step = {
    kind: 'declare',
    binding: { kind: 'name', name: node.name.text },
    type: null,
    value: { kind: 'object', ...range, properties },
  };
  return [...readStatements(body.statements, declarations), ...(properties.length === 0 ? [] : [object])];
}

function hasModifier(node: ts.Node, kind: ts.SyntaxKind): boolean {
  return ts.canHaveModifiers(node) && ts.getModifiers(node)?.some((modifier) => modifier.kind === kind) === true;
}

/** What a statement of a namespace declares that is there when the code runs. Texts are told here, as several namespaces of a file may each have a `topic`. */
function membersOf(statement: ts.Statement, range: Range): PropertyFact[] {
  const named = ({ text: name }: ts.Identifier): PropertyFact => ({ name, value: { kind: 'name', ...range, name } });
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.flatMap(({ name, initializer }) => {
      if (!ts.isIdentifier(name)) return [];
      return initializer !== undefined && ts.isStringLiteralLike(initializer)
        ? [{ name: name.text, value: { kind: 'string', ...range, value: initializer.text } }]
        : [named(name)];
    });
  }
  const isValue =
    ts.isFunctionDeclaration(statement) ||
    ts.isClassDeclaration(statement) ||
    ts.isEnumDeclaration(statement) ||
    ts.isModuleDeclaration(statement);
  return isValue && statement.name !== undefined && ts.isIdentifier(statement.name) ? [named(statement.name)] : [];
}

/** `exports.a = …` declares what the module exports under a name of its own. */
function readExported(node: ts.Expression, declarations: Declarations): Step | null {
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.EqualsToken) return null;
  if (isExportsName(node.left)) return readExported(node.right, declarations);
  const name = exportTarget(node.left);
  return name === null
    ? null
    : { kind: 'declare', binding: { kind: 'name', name }, type: null, value: readExpression(node.right, declarations) };
}

function readLoop(node: ts.IterationStatement, declarations: Declarations): Step {
  const read = (expression: ts.Expression): Expression => readExpression(expression, declarations);
  const body = readStatement(node.statement, declarations);
  if (ts.isForOfStatement(node) || ts.isForInStatement(node)) {
    const first = ts.isVariableDeclarationList(node.initializer) ? node.initializer.declarations[0] : undefined;
    return {
      kind: 'loop',
      binding: first === undefined ? null : readBinding(first.name, declarations),
      over: read(node.expression),
      head: [],
      body,
    };
  }
  if (ts.isForStatement(node)) {
    const { initializer } = node;
    const before: Step[] =
      initializer === undefined
        ? []
        : ts.isVariableDeclarationList(initializer)
          ? initializer.declarations.map((d) => readDeclaration(d, declarations))
          : [{ kind: 'expression', expression: read(initializer) }];
    const head = [node.condition, node.incrementor].flatMap((part) => (part === undefined ? [] : [read(part)]));
    return { kind: 'block', body: [...before, { kind: 'loop', binding: null, over: null, head, body }] };
  }
  const condition = ts.isWhileStatement(node) || ts.isDoStatement(node) ? [read(node.expression)] : [];
  return { kind: 'loop', binding: null, over: null, head: condition, body };
}

function readDeclaration(node: ts.VariableDeclaration, declarations: Declarations): Step {
  return {
    kind: 'declare',
    binding: readBinding(node.name, declarations),
    type: declaredType(node),
    value: node.initializer === undefined ? null : readExpression(node.initializer, declarations),
  };
}

/** What a name or a pattern binds. */
export function readBinding(name: ts.BindingName, declarations: Declarations): BindingFact {
  if (ts.isIdentifier(name)) return { kind: 'name', name: name.text };
  if (ts.isArrayBindingPattern(name)) {
    return {
      kind: 'array',
      items: name.elements.map((element) =>
        ts.isOmittedExpression(element) ? null : readElement(element, declarations),
      ),
    };
  }
  return {
    kind: 'object',
    properties: name.elements.map((element) => ({
      key:
        element.dotDotDotToken !== undefined
          ? null
          : element.propertyName !== undefined
            ? propertyName(element.propertyName)
            : ts.isIdentifier(element.name)
              ? element.name.text
              : null,
      binding: readElement(element, declarations),
    })),
  };
}

function readElement(
  { name, initializer, dotDotDotToken }: ts.BindingElement,
  declarations: Declarations,
): BindingFact {
  const binding: BindingFact =
    dotDotDotToken === undefined
      ? readBinding(name, declarations)
      : { ...readBinding(name, declarations), isRest: true };
  return initializer === undefined ? binding : { ...binding, defaultValue: readExpression(initializer, declarations) };
}
