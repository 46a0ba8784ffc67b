/** Renames the variables, fields, functions and classes of a generated project. Every statement keeps its line. */
import path from 'node:path';
import ts from 'typescript';
import type { Files } from '../render.js';
import { createNamer, type Namer } from './names.js';

/** The members of the grammar's untyped objects: the request, the message, the result and the plugin. */
const UNTYPED_MEMBERS = new Set('isUrgent isGift lines owner step about tags isEarly given addItem'.split(' '));

/** The language or Node gives these a meaning. */
const RESERVED = new Set('then toJSON prototype arguments eval exports module require'.split(' '));

function isReserved(name: string): boolean {
  const token = ts.createScanner(ts.ScriptTarget.Latest, true, undefined, name).scan();
  return token !== ts.SyntaxKind.Identifier || RESERVED.has(name) || name in Object.prototype;
}

function compile(files: Files): ts.Program {
  const readFile = (file: string): string | undefined => files[file.slice(1)];
  const options = { allowJs: true, noLib: true, types: [], module: ts.ModuleKind.CommonJS };
  const roots = Object.keys(files).filter((file) => /\.[jt]s$/.test(file));
  return ts.createProgram(
    roots.map((file) => `/${file}`),
    options,
    {
      ...ts.createCompilerHost(options),
      readFile,
      fileExists: (file) => readFile(file) !== undefined,
      directoryExists: () => true,
      getSourceFile: (file) => ts.createSourceFile(file, readFile(file) ?? '', ts.ScriptTarget.Latest, true),
    },
  );
}

function listIdentifiers(node: ts.Node, found: ts.Identifier[] = []): ts.Identifier[] {
  if (ts.isIdentifier(node)) found.push(node);
  ts.forEachChild(node, (child) => void listIdentifiers(child, found));
  return found;
}

/** Returns the module from which a declaration imports. */
function findSource(declaration: ts.Node): string | undefined {
  const statement = ts.findAncestor(declaration, ts.isStatement)?.getText() ?? '';
  return /^(?:import .* from |const .* = require\()'(.*)'/.exec(statement)?.[1];
}

/** Whether only the project's own code knows a member by its name. An ORM knows those of its models and options. */
function isOwnMember(member: ts.Node): boolean {
  const { parent } = member;
  if (ts.isParameter(member) || ts.isMethodSignature(member)) return true;
  if (ts.isMethodDeclaration(member) && ts.isObjectLiteralExpression(parent))
    return ts.isVariableDeclaration(parent.parent);
  if (!ts.isClassElement(member) || ts.isObjectLiteralExpression(parent)) return false;
  return !/^@Entity|\bextends (?:Model|Item)\b/.test(parent.getText());
}

function isMemberName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isBindingElement(parent)) return parent.propertyName === node;
  if (ts.isQualifiedName(parent)) return parent.right === node;
  const hasMember =
    ts.isPropertyAccessExpression(parent) ||
    ts.isPropertyAssignment(parent) ||
    ts.isClassElement(parent) ||
    ts.isTypeElement(parent);
  return hasMember && parent.name === node;
}

function isRenamed(node: ts.Identifier, checker: ts.TypeChecker): boolean {
  const symbol = ts.isShorthandPropertyAssignment(node.parent)
    ? checker.getShorthandAssignmentValueSymbol(node.parent)
    : checker.getSymbolAtLocation(node);
  const declaration = symbol?.declarations?.[0];
  if (UNTYPED_MEMBERS.has(node.text)) return true;
  if (declaration === undefined || RESERVED.has(node.text)) return false;
  return isMemberName(node) ? isOwnMember(declaration) : (findSource(declaration)?.startsWith('.') ?? true);
}

/** Whether a name is a variable and also a key that has to stay, as in `insert({ id })`. */
function keepsKey({ parent, text }: ts.Identifier): boolean {
  if (UNTYPED_MEMBERS.has(text)) return false;
  if (ts.isShorthandPropertyAssignment(parent)) return !parent.parent.parent.getText().startsWith('module.exports');
  const isShorthand = ts.isBindingElement(parent) && ts.isObjectBindingPattern(parent.parent) && !parent.propertyName;
  return isShorthand && parent.dotDotDotToken === undefined && findSource(parent) === undefined;
}

/** Each handler's folder draws names by its own seed. `seed` draws those of the shared files. `isHook` rules out the names by which the ORM calls a function. */
export function renameProject(files: Files, seed: number, isHook: (name: string) => boolean): Files {
  const program = compile(files);
  const checker = program.getTypeChecker();
  const sources = program.getSourceFiles().map((source) => {
    const all = listIdentifiers(source);
    return { source, all, renamed: all.filter((node) => isRenamed(node, checker)) };
  });
  const taken = new Set(
    sources
      .flatMap(({ all, renamed }) => all.filter((node) => !renamed.includes(node) && !isMemberName(node)))
      .map(({ text }) => text),
  );
  const isTaken = (name: string): boolean => taken.has(name) || isReserved(name) || isHook(name);
  const drawShared = createNamer('typescript', -seed - 1, isTaken);
  const exported = sources
    .filter(({ source }) => path.posix.dirname(source.fileName) === '/src')
    .flatMap(({ renamed }) => renamed.filter(({ parent }) => ts.findAncestor(parent, ts.isParameter) === undefined))
    .filter(({ parent }) => ts.isVariableDeclaration(parent) || ts.isDeclarationStatement(parent));
  const shared = new Map(exported.map(({ text }) => [text, drawShared(text)]));
  for (const name of shared.values()) taken.add(name);

  const namers = new Map<string, Namer>();
  const entries = sources.map(({ source, renamed }) => {
    const own = /case-(\d+)/.exec(source.fileName)?.[1];
    const draw =
      own === undefined
        ? drawShared
        : namers.getOrInsertComputed(own, () => createNamer('typescript', Number(own), isTaken));
    const text = renamed.reduceRight((rest, node) => {
      const key = keepsKey(node) ? `${node.text}: ` : '';
      return rest.slice(0, node.getStart()) + key + (shared.get(node.text) ?? draw(node.text)) + rest.slice(node.end);
    }, source.text);
    return [source.fileName.slice(1), text];
  });
  return { ...files, ...Object.fromEntries(entries) };
}
