/** Finds the models of a query whose row or model comes from elsewhere, as in `entry.boat.save()` or `model.bulkCreate(…)`. */
import { ts } from '../../../../core/typescript.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import type { QueryStep } from '../code/steps.js';
import { findHeldValues, ITEM, type Path } from '../values/held-values.js';
import { findTypeDeclaration } from '../values/type-declarations.js';
import { findModel, findModelOfReceiver, type Model } from './model-definitions.js';

/** The methods by which a row saves, deletes or reads itself. Any other may be that of an association. */
const ROW_METHODS = /^(?:save|update|destroy|restore|increment|decrement|reload|\$query)$/;
const ROW_FINDERS = /^(?:findOne|findByPk|findById|create|build)$/;
const LIST_FINDERS = /^(?:findAll|bulkBuild|bulkCreate|findOrCreate|findOrBuild)$/;
/** Types that have the members of their first argument, or some of them. */
const SAME_MEMBERS = /^(?:Omit|Pick|Partial|Required|Readonly|NonNullable|Awaited|Promise)$/;
const MAX_TYPE_DEPTH = 12;

/** Returns each model that a query may be made on. None if the source does not show them all. */
export function listHeldModels(code: Code, { frame, root, node, orm }: QueryStep): readonly Model[] {
  const isOnRow = ts.isPropertyAccessExpression(root.parent) && ROW_METHODS.test(root.parent.name.text);
  const findRows = (value: ts.Node, path: Path): readonly Model[] | null => {
    if (ts.isTypeNode(value) && !ts.isExpression(value)) return listModelsOfType(code, value, path, 0);
    const model = findMakingModel(code, value, path);
    return model && [model];
  };
  const findRoots = (value: ts.Node, path: Path): readonly Model[] | null => {
    const model = path.length === 0 && ts.isExpression(value) ? findModel(code, value) : null;
    return model !== null ? [model] : isOnRow ? findRows(value, path) : null;
  };
  const ofRoot = findHeldValues(code, { frame, node: root }, [], findRoots);
  // TypeORM's entity manager is given the rows, or a list of them.
  const takesRows = orm.wrapsCompound === true && ts.isCallExpression(node) && node.expression === root.parent;
  const [given] = takesRows && /^(?:save|remove|softRemove|recover)$/.test(methodOf(node)) ? node.arguments : [];
  if (ofRoot !== null || given === undefined) return ofRoot ?? [];
  const level = { frame, node: given };
  return findHeldValues(code, level, [], findRows) ?? findHeldValues(code, level, [ITEM], findRows) ?? [];
}

/** Returns the model of `new Boat()`, of `this` in a model, or of what a finder returns. */
function findMakingModel(code: Code, value: ts.Node, path: Path): Model | null {
  if (ts.isCallExpression(value) && path.join() === ITEM && LIST_FINDERS.test(methodOf(value)))
    return findModelOfReceiver(code, value);
  if (path.length > 0) return null;
  if (value.kind === ts.SyntaxKind.ThisKeyword) {
    const owner = ts.findAncestor(value, (node) => ts.isFunctionLike(node) && !ts.isArrowFunction(node))?.parent;
    return owner !== undefined && ts.isClassLike(owner) ? findModel(code, owner) : null;
  }
  if (ts.isNewExpression(value)) return findModel(code, value.expression);
  return ts.isCallExpression(value) && ROW_FINDERS.test(methodOf(value)) ? findModelOfReceiver(code, value) : null;
}

/** Returns the models that a declared type allows at a path, or null if it allows anything else. */
function listModelsOfType(code: Code, type: ts.Node | undefined, path: Path, depth: number): readonly Model[] | null {
  if (type === undefined || depth > MAX_TYPE_DEPTH) return null;
  const listIn = (inner: ts.Node | undefined, rest = path) => listModelsOfType(code, inner, rest, depth + 1);
  const [first, ...rest] = path;
  if (ts.isUnionTypeNode(type)) {
    const all = type.types.filter((each) => !/^(?:null|undefined)$/.test(each.getText())).map((each) => listIn(each));
    return all.every((each) => each !== null) ? all.flat() : null;
  }
  if (ts.isIntersectionTypeNode(type))
    return (
      type.types
        .values()
        .map((each) => listIn(each))
        .find((each) => each !== null) ?? null
    );
  if (ts.isArrayTypeNode(type)) return first === ITEM ? listIn(type.elementType, rest) : null;
  if (ts.isParenthesizedTypeNode(type) || ts.isTypeAliasDeclaration(type)) return listIn(type.type);
  if (ts.isTypeOperatorNode(type)) return type.operator === ts.SyntaxKind.ReadonlyKeyword ? listIn(type.type) : null;
  if (ts.isClassLike(type) && first === undefined) {
    const model = findModel(code, type);
    return model && [model];
  }
  if (ts.isTypeLiteralNode(type) || ts.isInterfaceDeclaration(type) || ts.isClassLike(type)) {
    const member = [...type.members].find(({ name }) => name !== undefined && name.getText() === first);
    const isProperty = member !== undefined && (ts.isPropertySignature(member) || ts.isPropertyDeclaration(member));
    return isProperty ? listIn(member.type, rest) : null;
  }
  if (!ts.isTypeReferenceNode(type)) return null;
  const [name, argument] = [type.typeName.getText(), type.typeArguments?.[0]];
  if (SAME_MEMBERS.test(name)) return listIn(argument);
  if (/^(?:Readonly)?Array$/.test(name)) return first === ITEM ? listIn(argument, rest) : null;
  return listIn(findModel(code, type.typeName) ?? findTypeDeclaration(code, type.typeName));
}
