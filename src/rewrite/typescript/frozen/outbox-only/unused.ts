/**
 * Cleans up after outbox-only has removed a handler's publishes: the variables, members, constructor parameters and
 * imports that only they used, such as an injected `private readonly client: ClientProxy`. Otherwise the compiler or
 * the linter would report them as unused.
 */
import { note, type GivenNote } from '../../../../core/note.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorsOf,
  enclosingClass,
  hasEffect,
  isInside,
  lineOf,
  nodesBelow,
  walk,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { elementRanges } from '../../../../editing/deletions.js';
import { linesAround, type EditSet } from '../../../../editing/edits.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';
import { isReference, referencedNames } from '../../../../editing/scope.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { declarationsOnlyFor } from './own-declarations.js';

/** The statements that are being removed from a function. */
export interface Removed {
  readonly file: string;
  readonly fn: FunctionNode;
  readonly statements: readonly ts.Statement[];
}

/**
 * Removes what only the removed statements used: helpers and constants that are private to class or file, private
 * constructor parameters of the class, and imports. Returns what is left to the user: tests that construct the class by
 * hand.
 */
export function removeUnused(edits: EditSet, removed: Removed, context: CodemodContext): readonly GivenNote[] {
  const owner = enclosingClass(removed.fn);
  const { source, text } = edits.open(removed.file);
  const declarations = declarationsOnlyFor(
    { file: removed.file, source, gone: removed.statements, kept: writtenNames(edits, removed.file) },
    context,
  );
  // `gone` is all removed code, whose uses no longer count. `lines` is the part that is deleted below as whole lines.
  const gone: ts.Node[] = [...removed.statements, ...declarations];
  const lines: ts.Node[] = [...declarations];
  const followUps = [...removeLocals(edits, removed)];
  if (owner !== null) {
    for (const name of propertiesIn(gone)) lines.push(...removeWriteOnlyField(edits, removed.file, owner, name, gone));
    const parameters = unusedParameters(owner, gone);
    const callers = parameters.length === 0 ? [] : constructions(owner, removed.file, context);
    // Production code that constructs or extends the class passes arguments by position, so the parameters then stay.
    const caller = callers.find(({ file }) => !isTestFile(file));
    for (const parameter of parameters) {
      const name = parameter.name.getText();
      const named = `'${owner.name?.text ?? ''}'`;
      if (caller === undefined)
        followUps.push(
          ...callers.map((at) => `${at.file}:${at.line} constructs ${named}: it no longer takes '${name}'.`),
        );
      else {
        markUnused(edits, removed.file, parameter);
        followUps.push(
          `${named} no longer uses '${name}'. The parameter stays as '_${name}', because ${caller.file}:${caller.line} passes it.`,
        );
      }
    }
    if (caller === undefined) {
      lines.push(...removeParameters(edits, removed.file, parameters, gone));
      gone.push(...parameters);
    }
  }
  for (const node of lines) edits.replace(removed.file, linesAround(text, withComments(text, node)), '');
  removeImports(edits, removed.file, gone);
  return followUps;
}

/**
 * Handles the locals that only the publish read. `const x = await f()` becomes `await f()`, and a parameter gets a
 * leading `_`. Returns a note for each such parameter.
 */
function removeLocals(edits: EditSet, { file, fn, statements }: Removed): readonly GivenNote[] {
  const used = identifiers(fn.body ?? fn, statements, isReference);
  const freed = new Set(statements.flatMap((each) => [...referencedNames(each)]).filter((name) => !used.has(name)));
  const isEdited = (node: ts.Node): boolean =>
    edits.all().some((edit) => edit.file === file && edit.start < node.end && edit.end > node.getStart());
  walk(fn, (node) => {
    const [only, second] = ts.isVariableStatement(node) ? node.declarationList.declarations : [];
    const value = second === undefined && freed.has(only?.name.getText() ?? '') ? only?.initializer : undefined;
    if (value !== undefined && isEffect(value) && !isEdited(node))
      edits.replace(file, { start: node.getStart(), end: value.getStart() }, '');
  });
  const others = new Set(fn.parameters.flatMap((each) => [...referencedNames(each)]));
  return fn.parameters.flatMap((parameter) => {
    const name = parameter.name.getText();
    if (!freed.has(name) || others.has(name) || name.startsWith('_') || ts.isConstructorDeclaration(fn)) return [];
    markUnused(edits, file, parameter);
    return note(
      'task',
      `${file}:${lineOf(parameter)}: the parameter '${name}' is no longer used, and is now '_${name}'. Remove it together with its arguments.`,
    );
  });
}

/** Whether an expression can stand as a statement, also in code without semicolons. */
function isEffect(value: ts.Expression): boolean {
  return (ts.isAwaitExpression(value) || ts.isCallOrNewExpression(value)) && /^[\w$]/.test(value.getText());
}

/** `private readonly client` becomes `_client`, which compilers and linters take as unused on purpose. */
function markUnused(edits: EditSet, file: string, parameter: ts.ParameterDeclaration): void {
  const start = (ts.getModifiers(parameter)?.[0] ?? parameter.name).getStart();
  edits.replace(file, { start, end: parameter.name.end }, `_${parameter.name.getText()}`);
}

/**
 * Removes a private field that is now only assigned. Adds what goes to `gone`, and returns what goes as whole lines.
 */
function removeWriteOnlyField(
  edits: EditSet,
  file: string,
  owner: ts.ClassDeclaration,
  name: string,
  gone: ts.Node[],
): readonly ts.Node[] {
  const field = owner.members.filter(ts.isPropertyDeclaration).find((each) => each.name.getText() === name);
  if (field === undefined || gone.includes(field) || !isPrivate(field) || decoratorsOf(field).length > 0) return [];
  const writes: ts.BinaryExpression[] = [];
  walk(owner, (node) => {
    const isWrite =
      ts.isBinaryExpression(node) &&
      node.operatorToken.kind === ts.SyntaxKind.EqualsToken &&
      node.left.getText() === `this.${name}` &&
      ts.isExpressionStatement(node.parent) &&
      ts.isBlock(node.parent.parent) &&
      (isEffect(node.right) || !hasEffect(node.right));
    if (isWrite) writes.push(node);
    return !gone.includes(node);
  });
  const hasOwnEffect = field.initializer !== undefined && hasEffect(field.initializer);
  const without = [...gone, field, ...writes.map(({ left }) => left)];
  if (writes.length === 0 || hasOwnEffect || isUsed(owner, name, without, { asProperty: true })) return [];
  const lines = [field, ...writes.filter(({ right }) => !isEffect(right)).map(({ parent }) => parent)];
  for (const write of writes.filter(({ right }) => isEffect(right)))
    edits.replace(file, { start: write.getStart(), end: write.right.getStart() }, '');
  gone.push(...lines, ...writes.map(({ left }) => left));
  return lines;
}

/** Returns the constructor's parameters that only removed code used. Other classes may read one that is not private. */
function unusedParameters(owner: ts.ClassDeclaration, gone: readonly ts.Node[]): readonly ts.ParameterDeclaration[] {
  const constructor = owner.members.filter(ts.isConstructorDeclaration).find(({ body }) => body !== undefined);
  const properties = propertiesIn(gone);
  const variables = gone.filter((node) => isInside(node, constructor)).flatMap((node) => [...referencedNames(node)]);
  return (constructor?.parameters ?? []).filter((parameter) => {
    const name = parameter.name.getText();
    if (isPrivate(parameter)) return properties.includes(name) && !isUsed(owner, name, gone);
    const hasModifiers = (ts.getModifiers(parameter) ?? []).length > 0;
    return !hasModifiers && variables.includes(name) && !isUsed(owner, name, gone);
  });
}

/** A declaration with the comments that stand right above it. */
function withComments(text: string, node: ts.Node): { readonly start: number; readonly end: number } {
  const comments = ts.getLeadingCommentRanges(text, node.pos) ?? [];
  const start = comments.reduceRight((below, comment) => {
    const isApart = /\n[ \t\r]*\n/.test(text.slice(comment.end, below)) || comment.end > below;
    return isApart ? below : comment.pos;
  }, node.getStart());
  return { start, end: node.getEnd() };
}

/** Names in what the edits write. */
function writtenNames(edits: EditSet, file: string): ReadonlySet<string> {
  return new Set(
    edits
      .all()
      .filter((edit) => edit.file === file && edit.text !== '')
      .flatMap((edit) => edit.text.match(/[\w$]+/g) ?? []),
  );
}

/** Returns each `name` of a `this.name` in some nodes. */
function propertiesIn(nodes: readonly ts.Node[]): readonly string[] {
  const accesses = nodes.flatMap((each) => nodesBelow(each)).filter(ts.isPropertyAccessExpression);
  const own = accesses.filter(({ expression }) => expression.kind === ts.SyntaxKind.ThisKeyword);
  return [...new Set(own.map(({ name }) => name.text))];
}

function isPrivate(node: ts.ParameterDeclaration | ts.PropertyDeclaration): boolean {
  const modifiers = ts.getModifiers(node) ?? [];
  return ts.isPrivateIdentifier(node.name) || modifiers.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword);
}

/**
 * Whether a class uses a name outside the removed nodes. `this[key]` may be any name. With `asProperty`, a plain
 * variable of that name does not count.
 */
function isUsed(
  owner: ts.ClassDeclaration,
  name: string,
  gone: readonly ts.Node[],
  { asProperty = false } = {},
): boolean {
  return nodesBelow(owner, gone).some((node) => {
    if (ts.isPropertyAccessExpression(node)) return node.name.text === name;
    if (ts.isElementAccessExpression(node)) return node.expression.kind === ts.SyntaxKind.ThisKeyword;
    if (!ts.isIdentifier(node) || node.text !== name) return false;
    return ts.isBindingElement(node.parent) || (!asProperty && isReference(node));
  });
}

/** Returns the places that construct or extend a class. */
function constructions(
  owner: ts.ClassDeclaration,
  file: string,
  context: CodemodContext,
): readonly { readonly file: string; readonly line: number }[] {
  const name = owner.name?.text ?? '';
  const project = projectOf(context.workspace);
  return project.filesMentioning(name).flatMap((other) => {
    const source = project.findType(other, name)?.file === file ? project.source(other) : null;
    if (source === null) return [];
    return nodesBelow(source).flatMap((node) => {
      const isSubclass = ts.isHeritageClause(node) && node.types[0]?.expression.getText() === name;
      const isNew = ts.isNewExpression(node) && node.expression.getText() === name;
      return isSubclass || isNew ? [{ file: other, line: lineOf(node) }] : [];
    });
  });
}

/** Removes parameters of a constructor. Returns the constructor instead, if nothing else is left of it. */
function removeParameters(
  edits: EditSet,
  file: string,
  parameters: readonly ts.ParameterDeclaration[],
  gone: readonly ts.Node[],
): readonly ts.Node[] {
  const constructor = parameters[0]?.parent;
  if (constructor === undefined || !ts.isConstructorDeclaration(constructor)) return [];
  const { parameters: list, body } = constructor;
  const isEmpty = body?.statements.every((each) => gone.includes(each)) === true && !/\/[/*]/.test(body.getText());
  if (isEmpty && body.statements.length > 0) edits.replace(file, { start: body.getStart() + 1, end: body.end - 1 }, '');
  if (parameters.length < list.length) {
    for (const range of elementRanges(list, parameters)) edits.replace(file, range, '');
    return [];
  }
  if (isEmpty && constructor.modifiers === undefined) return [constructor];
  const space = /^\s*(?=\))/.exec(edits.open(file).text.slice(list.end))?.[0] ?? '';
  edits.replace(file, { start: list.pos, end: list.end + space.length }, '');
  return [];
}

/** Takes out imports whose last use has gone. */
function removeImports(edits: EditSet, file: string, gone: readonly ts.Node[]): void {
  const { source, text } = edits.open(file);
  const candidates = new Set(gone.flatMap((node) => [...identifiers(node, [])]));
  const left = new Set<string>();
  for (const statement of source.statements)
    if (!ts.isImportDeclaration(statement)) for (const name of identifiers(statement, gone)) left.add(name);
  const kept = writtenNames(edits, file);
  const unused = (name: string): boolean => candidates.has(name) && !left.has(name) && !kept.has(name);
  for (const statement of source.statements.filter(ts.isImportDeclaration)) {
    const { name: main, namedBindings: bindings } = statement.importClause ?? {};
    const elements = listBindings(bindings);
    const freed = elements.filter((element) => unused(element.name.text));
    const losesMain = main !== undefined && unused(main.text);
    if (freed.length === 0 && !losesMain) continue;
    if (freed.length === elements.length && (main === undefined || losesMain)) {
      edits.replace(
        file,
        { start: statement.getStart(), end: statement.end + lineBreakLength(text, statement.end) },
        '',
      );
      continue;
    }
    if (bindings === undefined) continue;
    if (losesMain) edits.replace(file, { start: main.getStart(), end: bindings.getStart() }, '');
    if (freed.length < elements.length)
      for (const range of elementRanges(elements, freed)) edits.replace(file, range, '');
    else if (main !== undefined) edits.replace(file, { start: main.end, end: bindings.end }, '');
  }
}

/** Returns the names in the braces of an import, or its `* as name`. */
function listBindings(
  bindings: ts.NamedImportBindings | undefined,
): readonly (ts.ImportSpecifier | ts.NamespaceImport)[] {
  if (bindings === undefined) return [];
  return ts.isNamedImports(bindings) ? bindings.elements : [bindings];
}

/** Returns the length of the line break at an offset, or 0 if there is none. */
function lineBreakLength(text: string, offset: number): number {
  return /^\r?\n/.exec(text.slice(offset))?.[0].length ?? 0;
}

/** Every identifier below a node that stands for a variable or a type. */
function identifiers(
  root: ts.Node,
  without: readonly ts.Node[],
  counts: (node: ts.Identifier) => boolean = () => true,
): ReadonlySet<string> {
  const names = new Set<string>(without.length === 0 ? referencedNames(root) : []);
  for (const node of nodesBelow(root, without)) {
    const isMember = ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
    if (ts.isIdentifier(node) && !isMember && counts(node)) names.add(node.text);
  }
  return names;
}
