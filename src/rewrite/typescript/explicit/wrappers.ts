/**
 * Finds code that may put a wrapper in the place of a function. A wrapper can drop an added argument. Without its handle
 * a write needs a second connection, which starves the pool, and without its callback nothing is stored.
 */
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isFunctionNode,
  listReturned,
  unwrap,
  walk,
  type FunctionNode,
} from '../../../editing/ast.js';
import { assignedTo } from '../../../editing/outline.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { findInSources } from '../reading/code/sources.js';
import { fileOf } from '../reading/code/steps.js';
import { calleeFunctions, endsOf, packageExportOf } from '../reading/values/origins.js';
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
  const replacements = [...listAssignments(code, fn, name), ...listReplacements(code, null)];
  return replacements.find(replaces)?.node ?? findPackageCall(code, fn, holder) ?? null;
});

/** Lists the assignments to a property with the function's name, apart from those of the function itself. */
function listAssignments(code: Code, fn: FunctionNode, name: string): readonly Replacement[] {
  const mention = new RegExp(String.raw`\.${name.replaceAll('$', '\\$')}\s*=[^=]`);
  return findInSources(code, mention, ts.isBinaryExpression).flatMap((node) => {
    const { left, operatorToken, right } = node;
    if (operatorToken.kind !== ts.SyntaxKind.EqualsToken || !ts.isPropertyAccessExpression(left)) return [];
    if (left.name.text !== name || endsOf(code, right).includes(fn) || isBound(right)) return [];
    return { node, objects: [left.expression], name, isOfFunction: isFunction(code, right) };
  });
}

const listReplacements = oncePerView((code: Code, _: null): readonly Replacement[] =>
  findInSources(code, MAY_REPLACE, ts.isExpression).flatMap((node) => readReplacement(code, node) ?? []),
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
  const returnsFunction = (fn: ts.Node): boolean =>
    isFunctionNode(fn) && listReturned(fn).some((each) => endsOf(code, each).some(isFunctionNode));
  return endsOf(code, value).some(
    (end) =>
      isFunctionNode(end) ||
      (ts.isObjectLiteralExpression(end) &&
        /^\{[^{]*\b(?:value|get)\b/.test(end.getText()) &&
        findIn(end, isFunctionNode) !== undefined) ||
      calleeFunctions(code, end).some(returnsFunction),
  );
}

/** True for `member.bind(owner)`, which passes all arguments on. */
function isBound(value: ts.Expression): boolean {
  const call = unwrap(value);
  return ts.isCallExpression(call) && call.arguments.length === 1 && call.expression.getText().endsWith('.bind');
}

/** Returns a call that hands the holder to a package, or a decorator of a package on it. */
function findPackageCall(code: Code, fn: FunctionNode, holder: Holder): ts.Node | undefined {
  const mayWrap = (callee: ts.Expression): boolean => {
    const module = packageExportOf(code, callee)?.module;
    return (
      module !== undefined && !HARMLESS_PACKAGES.test(module) && code.project.resolve(module, fileOf(callee)) === null
    );
  };
  const isHandedOver = (node: ts.Node): boolean => {
    if (ts.isDecorator(node)) {
      const { expression, parent } = node;
      return parent === fn.parent && mayWrap(ts.isCallExpression(expression) ? expression.expression : expression);
    }
    if (!ts.isCallExpression(node) || !mayWrap(node.expression)) return false;
    return node.arguments.some((each) => holder.match(each) === 'yes');
  };
  const users = findInSources(code, new RegExp(importedAs(fileOf(fn)).replace(/\W/g, '\\$&')), ts.isCallExpression);
  return findIn(fn.getSourceFile(), isHandedOver) ?? users.find(isHandedOver);
}
