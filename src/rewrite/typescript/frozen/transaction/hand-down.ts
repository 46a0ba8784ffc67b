/**
 * Passes a transaction's manager to the project's own functions: `save(order)` becomes `save(order, manager)`, and
 * `save` gets a parameter `manager?: EntityManager` that its queries use. Other callers need no change.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, findFunction, findIn, isAsync, type FunctionNode } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { findOverride } from '../../../../editing/overrides.js';
import { isTestFile, projectOf, type Declared, type TypeDeclaration } from '../../../../editing/project.js';
import { freeName, takenNames } from '../../../../editing/scope.js';
import { signaturesCalled } from '../../../../editing/signatures.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, fileOf } from '../../reading/code/steps.js';
import { callsOf, mentionsHandle, usesDatabase, type LocatedCall } from '../calls.js';
import { enlist } from './bind.js';
import { helperBinder } from './helper-binder.js';
import { appendTo } from './members.js';

/** A named function or method with a body, which can take one more parameter. */
type Plain = (ts.MethodDeclaration | ts.FunctionDeclaration) & { readonly name: ts.Node; readonly body: ts.Block };

/** Hands a transaction down into functions of the project, through an optional last parameter. */
export class HandDown {
  /** Functions and signatures that take the manager already, and the number of parameters before it. */
  private readonly done = new Map<string, number>();

  constructor(
    private readonly edits: EditSet,
    private readonly context: CodemodContext,
  ) {}

  /** Passes the manager to the function that a call calls. */
  pass({ call, node }: LocatedCall, manager: string): void {
    const file = fileOf(node);
    const [count, ...others] = this.functionsOf(call).map((fn) => this.accept(fn));
    if (count === undefined) refuse('helper-unresolved', `${describe(node)} calls a function that could not be found.`);
    if (
      others.some((other) => other !== count) ||
      node.arguments.length > count ||
      node.arguments.some(ts.isSpreadElement)
    )
      refuse('helper-not-plain', `The source does not show which argument of ${describe(node)} the manager would be.`);
    // What a method is called on may have a type that its class does not say it implements.
    const lacking = signaturesCalled(projectOf(this.context.workspace), { file, node }).find(
      (each) =>
        each.node.parameters.length <= count && !ts.hasRestParameter(each.node) && !this.done.has(keyOf(each.node)),
    );
    if (lacking !== undefined)
      refuse(
        'helper-not-plain',
        `${describe(lacking.node)} has no parameter for the transaction. Declare it in an interface that the class 'implements', and run this again.`,
      );
    const missing = Array.from({ length: count - node.arguments.length }, () => 'undefined');
    appendTo(this.edits, file, node.arguments, [...missing, manager].join(', '));
  }

  /**
   * Returns the callees that use the database. Any other can ignore the manager: TypeScript lets it have fewer
   * parameters.
   */
  private functionsOf({ callee }: LocatedCall['call']): readonly FunctionNode[] {
    if (callee.kind !== 'project') return [];
    return callee.functions
      .filter(({ span }) => this.context.analysis.callsIn(span).some(usesDatabase))
      .flatMap(({ file, span }) => findFunction(this.edits.open(file).source, span) ?? []);
  }

  /** Makes the function take a manager. Returns the number of parameters that stand before it. */
  private accept(fn: FunctionNode): number {
    const { edits, context } = this;
    const known = this.done.get(keyOf(fn));
    if (known !== undefined) return known;
    const file = fileOf(fn);
    const override = ts.isMethodDeclaration(fn) ? findOverride(context.workspace, file, fn) : null;
    if (override !== null)
      refuse(
        'helper-not-plain',
        `${describe(fn.name ?? fn)} is overridden in ${override.file}, which would ignore the transaction that is handed to it.`,
      );
    const isReady = this.takesManager(fn, 0);
    const count = fn.parameters.length - (isReady ? 1 : 0);
    this.done.set(keyOf(fn), count);
    if (isReady) return count;
    guardPlain(fn, context);
    const manager = freeName(['manager', 'entityManager', 'transactionManager'], takenNames(fn));
    this.addParameter(fn, manager);
    if (ts.isClassDeclaration(fn.parent)) this.acceptInBases({ file, node: fn.parent }, fn, new Set());
    const { binder, finish } = helperBinder(edits, fn, fn.body, manager);
    enlist({ edits, context, roots: [fn.body], binder, handDown: (call) => this.pass(call, manager) });
    finish();
    return count;
  }

  /**
   * Whether a function has an optional manager, as from an earlier rewrite, and all of its database calls go through
   * that.
   */
  private takesManager(fn: FunctionNode, depth: number): boolean {
    const manager = /^([\w$]+)\?: EntityManager$/.exec(fn.parameters.at(-1)?.getText() ?? '')?.[1];
    if (manager === undefined || depth > 8) return false;
    return callsOf([fn], this.context)
      .filter(({ call }) => usesDatabase(call))
      .every(
        ({ call, node }) =>
          mentionsHandle(node, manager) && this.functionsOf(call).every((each) => this.takesManager(each, depth + 1)),
      );
  }

  /** Adds the parameter to the interface or abstract method that a method implements, at every level. */
  private acceptInBases(declared: Declared<TypeDeclaration>, method: Plain, seen: Set<string>): void {
    for (const type of declared.node.heritageClauses?.flatMap((clause) => clause.types) ?? []) {
      const base = projectOf(this.context.workspace).findType(declared.file, type.expression.getText());
      if (base === null || seen.has(keyOf(base.node))) continue;
      seen.add(keyOf(base.node));
      for (const member of base.node.members) {
        if (member.name?.getText() !== method.name.getText() || this.done.has(keyOf(member))) continue;
        const isSignature =
          ts.isMethodSignature(member) || (ts.isMethodDeclaration(member) && member.body === undefined);
        if (!isSignature || member.parameters.length !== method.parameters.length)
          refuse(
            'helper-not-plain',
            `${describe(member)} has code of its own, or other parameters than the method that takes its place on the way to the write.`,
          );
        this.done.set(keyOf(member), member.parameters.length);
        const taken = new Set(member.parameters.map(({ name }) => name.getText()));
        this.addParameter(member, freeName(['manager', 'entityManager'], taken));
      }
      this.acceptInBases(base, method, seen);
    }
  }

  private addParameter(fn: ts.SignatureDeclaration, name: string): void {
    appendTo(this.edits, fileOf(fn), fn.parameters, `${name}?: EntityManager`);
    this.edits.need(fileOf(fn), 'EntityManager', 'typeorm');
  }
}

function keyOf(node: ts.Node): string {
  return `${fileOf(node)}:${node.getStart()}`;
}

/** Refuses a function that cannot take one more parameter, or that some caller may pass another value there. */
function guardPlain(fn: FunctionNode, { workspace }: CodemodContext): asserts fn is Plain {
  const named = describe(fn.name ?? fn);
  const name = fn.name?.getText();
  const isOverload = (node: ts.Node): boolean =>
    node !== fn && node.kind === fn.kind && (node as Plain).name.getText() === name;
  const isFunction = ts.isMethodDeclaration(fn) || ts.isFunctionDeclaration(fn);
  if (
    !isFunction ||
    name === undefined ||
    fn.asteriskToken !== undefined ||
    fn.parent.forEachChild(isOverload) === true
  )
    refuse(
      'helper-not-plain',
      `${named} is not a plain function or method, so the transaction cannot be handed to it.`,
    );
  if (
    ts.hasRestParameter(fn) ||
    fn.parameters.some(({ type }) => /\b(?:EntityManager|QueryRunner)\b/.test(type?.getText() ?? ''))
  )
    refuse('helper-not-plain', `${named} has a rest parameter, or takes a transaction in a way of its own.`);
  if (!isAsync(fn) && fn.type?.getText().startsWith('Promise<') === false)
    refuse(
      'helper-not-plain',
      `${named} does not return a promise, so the transaction may not wait for it. Make it async.`,
    );
  const [decorator] = decoratorNames(fn);
  if (decorator !== undefined)
    refuse('helper-decorated', `${named} has the decorator '@${decorator}', which may change how it is called.`);
  // A function that is passed around may be called with more arguments than it declares: `map(save)` passes the index.
  const isName = (node: ts.Node): boolean => {
    if (ts.isMethodDeclaration(fn)) return ts.isPropertyAccessExpression(node) && node.name.text === name;
    return ts.isIdentifier(node) && node.text === name;
  };
  const project = projectOf(workspace);
  for (const file of project.filesMentioning(name)) {
    const source = isTestFile(file) ? null : project.source(file);
    const value = source === null ? undefined : findIn(source, (node) => isName(node) && isValue(node));
    if (value !== undefined)
      refuse(
        'helper-referenced',
        `${describe(value.parent)} passes '${name}' around as a value, so another parameter could get something else. Call it in an arrow function there.`,
      );
  }
}

/** Whether a function's name is passed on as a value, as in `items.map(save)` or `this.save.bind(this)`. */
function isValue(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isCallExpression(parent)) return parent.arguments.some((argument) => argument === node);
  if (ts.isPropertyAccessExpression(parent))
    return parent.expression === node && /^(?:bind|apply)$/.test(parent.name.text);
  if (ts.isParenthesizedExpression(parent) || ts.isAsExpression(parent)) return isValue(parent);
  if (ts.isPropertyAssignment(parent)) return parent.initializer === node;
  if (ts.isVariableDeclaration(parent)) return parent.initializer === node;
  return (
    ts.isReturnStatement(parent) ||
    ts.isArrayLiteralExpression(parent) ||
    ts.isShorthandPropertyAssignment(parent) ||
    ts.isConditionalExpression(parent)
  );
}
