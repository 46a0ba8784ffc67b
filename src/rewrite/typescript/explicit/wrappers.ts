/**
 * Finds code that may put a wrapper in the place of a function. A wrapper can drop an added argument. Without its handle
 * a write needs a second connection, which starves the pool, and without its callback nothing is stored.
 */
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  decoratorsOf,
  findPropertyValue,
  nodesBelow,
  enclosingFunction,
  isFunctionNode,
  listReturned,
  unwrap,
  walk,
  type FunctionNode,
} from '../../../editing/ast.js';
import { assignedTo, assignmentsOf } from '../../../editing/outline.js';
import { isSource } from '../../../editing/project.js';
import { isPackageSource } from '../../../workspace/runtime-package.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { importsOf, sourcesOf } from '../reading/code/sources.js';
import { fileOf } from '../reading/code/steps.js';
import { calleeFunctions, endsOf, keyOf, packageExportOf } from '../reading/values/origins.js';
import { importedAs } from '../writing/project-tests/publish-tests.js';
import { Holder, readName } from './holders.js';

/** Code that replaces members of an object. */
interface Replacement {
  readonly node: ts.Node;
  /** The objects whose members it replaces, or reads to wrap them. */
  readonly objects: readonly ts.Node[];
  /** Null if the source does not name the member. */
  readonly name: string | null;
  /** It is seen to install a function. Most assignments to `row[key]` only change data. */
  readonly isOfFunction: boolean;
}

const DEFINERS = /^(?:Object|Reflect)\.(?:assign|set|definePropert(?:y|ies))$/;
const MEMBER_READERS = /^(?:Object|Reflect)\.(?:entries|get|getOwnPropertyDescriptors?)$/;
const MAY_REPLACE = /\]\s*=[^=]|\bnew Proxy\b|\b(?:Object|Reflect)\.(?:assign|set|definePropert)/;
/** Packages that construct, mount or bind what they are given, and leave its arguments alone. */
const HARMLESS_PACKAGES =
  /^(?:@nestjs\/|@mikro-orm\/|@typegoose\/|(?:awilix|inversify|tsyringe|typedi|typeorm|type-graphql|routing-controllers|class-transformer|mongoose|express|auto-bind)$)/;

/** Returns code that may have replaced `fn` where a call looks it up, or null. */
export function findWrapper(code: Code, call: ts.Node, fn: FunctionNode): ts.Node | null {
  const isDirect = ts.isCallExpression(call) && ts.isIdentifier(call.expression) && fileOf(call) === fileOf(fn);
  if (!isDirect) return findReplacement(code, fn);
  return assignedTo(fn.getSourceFile(), readName(fn)).find((value) => value !== fn)?.parent ?? null;
}

const findReplacement = oncePerView((code: Code, fn: FunctionNode): ts.Node | null => {
  const name = readName(fn);
  const holder = new Holder(code, fn);
  const replaces = ({ objects, isOfFunction, name: member }: Replacement): boolean =>
    (member ?? name) === name &&
    objects.some((each) => (isOfFunction ? holder.match(each) !== 'no' : holder.match(each) === 'yes'));
  const isOwn = (node: ts.Node): boolean => ts.isBinaryExpression(node) && endsOf(code, node.right).includes(fn);
  const replacements = [
    ...listAssignments(code, name).filter(({ node }) => !isOwn(node)),
    ...listReplacements(code, null),
  ];
  return replacements.find(replaces)?.node ?? findPackageCall(code, fn, holder) ?? null;
});

/** Returns code that replaces a library's method on a model of the project, or null. */
export function findModelWrapper(code: Code, model: ts.Expression, method: string): ts.Node | null {
  const holder = new Holder(code, model);
  const replaces = ({ objects, name }: Replacement): boolean =>
    (name ?? method) === method && objects.some((each) => holder.match(each) === 'yes');
  const generic = listReplacements(code, null).filter(({ isOfFunction }) => isOfFunction);
  return [...listAssignments(code, method), ...generic].find(replaces)?.node ?? null;
}

/** Lists the assignments to a property with this name. */
function listAssignments(code: Code, name: string): readonly Replacement[] {
  const mention = new RegExp(String.raw`\.${name.replaceAll('$', '\\$')}\s*=[^=]`);
  return listSources(code, (text) => mention.test(text))
    .flatMap(assignmentsOf)
    .flatMap((node) => {
      const { left, operatorToken, right } = node;
      if (operatorToken.kind !== ts.SyntaxKind.EqualsToken || !ts.isPropertyAccessExpression(left)) return [];
      if (left.name.text !== name || isBound(right)) return [];
      return { node, objects: [left.expression], name, isOfFunction: isFunction(code, right) };
    });
}

const listReplacements = oncePerView((code: Code, _: null): readonly Replacement[] =>
  listSources(code, (text) => MAY_REPLACE.test(text))
    .flatMap((source) => nodesBelow(source))
    .filter(ts.isExpression)
    .flatMap((node) => readReplacement(code, node) ?? []),
);

function readReplacement(code: Code, node: ts.Expression): Replacement | null {
  if (ts.isNewExpression(node) && node.expression.getText() === 'Proxy')
    return { node, objects: node.arguments?.slice(0, 1) ?? [], name: null, isOfFunction: true };
  if (ts.isCallExpression(node) && DEFINERS.test(node.expression.getText())) {
    const [target, key, value] = node.arguments;
    if (target === undefined || key === undefined) return null;
    const isKeyed = value !== undefined && !node.expression.getText().endsWith('assign');
    return isKeyed
      ? readMember(code, node, { target, key, value })
      : { node, objects: [target], name: null, isOfFunction: false };
  }
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.EqualsToken) return null;
  const left = unwrap(node.left);
  if (!ts.isElementAccessExpression(left) || isBound(node.right)) return null;
  return readMember(code, node, { target: left.expression, key: left.argumentExpression, value: node.right });
}

/** Reads `target[key] = value`. A wrapper needs the member that it wraps, so the code around it reads one. */
function readMember(
  code: Code,
  node: ts.Node,
  { target, key, value }: Readonly<Record<'target' | 'key' | 'value', ts.Expression>>,
): Replacement {
  const around = enclosingFunction(node) ?? node.getSourceFile();
  const read: ts.Node[] = [];
  walk(around, (each) => {
    const isMember = ts.isElementAccessExpression(each) && each.argumentExpression.getText() === key.getText();
    if (isMember && each.expression !== target) read.push(each.expression);
    if (ts.isCallExpression(each) && MEMBER_READERS.test(each.expression.getText()))
      read.push(...each.arguments.slice(0, 1));
  });
  const installsFunction = isFunction(code, value) || /[!=]==? ['"]function['"]/.test(around.getText());
  return {
    node,
    objects: [target, ...(installsFunction ? read : [])],
    name: ts.isStringLiteralLike(key) ? key.text : null,
    isOfFunction: installsFunction && read.length > 0,
  };
}

/** True for a function, a descriptor with one, and a call that returns one. */
function isFunction(code: Code, value: ts.Expression): boolean {
  const describesFunction = (property: ts.ObjectLiteralElementLike): boolean =>
    /^(?:value|get)$/.test(keyOf(property)) &&
    endsOf(code, findPropertyValue(property) ?? property).some(isFunctionNode);
  const returnsFunction = (fn: ts.Node): boolean =>
    isFunctionNode(fn) && listReturned(fn).some((each) => endsOf(code, each).some(isFunctionNode));
  return endsOf(code, value).some(
    (end) =>
      isFunctionNode(end) ||
      (ts.isObjectLiteralExpression(end) && end.properties.some(describesFunction)) ||
      calleeFunctions(code, end).some(returnsFunction),
  );
}

/** True for `member.bind(owner)`, which passes all arguments on. */
function isBound(value: ts.Expression): boolean {
  const call = unwrap(value);
  return ts.isCallExpression(call) && call.arguments.length === 1 && call.expression.getText().endsWith('.bind');
}

/** Returns a call that hands the holder to a package, also through the project's functions, or a package's decorator on it. */
function findPackageCall(code: Code, fn: FunctionNode, holder: Holder): ts.Node | undefined {
  const decorator = decoratorsOf(fn.parent).find(({ expression }) =>
    mayWrap(code, ts.isCallExpression(expression) ? expression.expression : expression),
  );
  if (decorator !== undefined) return decorator;
  const hasHolder = (value: ts.Node): boolean =>
    holder.match(value) === 'yes' ||
    (ts.isObjectLiteralExpression(value) &&
      value.properties.flatMap((each) => findPropertyValue(each) ?? []).some(hasHolder));
  const mention = importedAs(fileOf(fn));
  const users = new Set<ts.Node>([fn.getSourceFile(), ...listSources(code, (text) => text.includes(mention))]);
  for (const user of users)
    for (const call of callsIn(user).filter((each) => each.arguments.some(hasHolder))) {
      if (mayWrap(code, call.expression)) return call;
      for (const callee of calleeFunctions(code, call)) users.add(callee);
    }
  return undefined;
}

/** True for a function of a package, or a method of what that has made. */
function mayWrap(code: Code, callee: ts.Expression): boolean {
  const owners = ts.isPropertyAccessExpression(callee) ? endsOf(code, callee.expression) : [];
  const makers = owners.filter(ts.isCallOrNewExpression).map(({ expression }) => expression);
  return [callee, ...makers].some((each) => {
    const module = packageExportOf(code, each)?.module;
    return (
      module !== undefined && !HARMLESS_PACKAGES.test(module) && code.project.resolve(module, fileOf(each)) === null
    );
  });
}

function listSources(code: Code, test: (text: string) => boolean): readonly ts.SourceFile[] {
  const { project } = code;
  return [...listLoadedFiles(code, null)].flatMap((file) =>
    test(project.text(file) ?? '') ? (project.source(file) ?? []) : [],
  );
}

/** A wrapper often comes from a folder of tools, or from a library of the repository. */
const listLoadedFiles = oncePerView((code: Code, _: null): ReadonlySet<string> => {
  const { project } = code;
  const files = new Set(sourcesOf(code).map(({ file }) => file));
  for (const file of files)
    for (const each of importsOf(project, { file, text: project.text(file) ?? '' }))
      if (isSource(each) && !code.isGenerated(each) && !isPackageSource(each)) files.add(each);
  return files;
});
