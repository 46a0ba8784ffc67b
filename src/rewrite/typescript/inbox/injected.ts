/** Finds a field into which Nest already injects the database, such as `constructor(private readonly db: DataSource)`. */
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, type FunctionNode } from '../../../editing/ast.js';
import type { ClientSource } from '../../../scaffold/node/route-file.js';
import type { OrmRewriter } from '../shared/stacks/seams.js';
import { tokenOf } from '../shared/trace/client-source.js';

type Field = ts.ParameterDeclaration | ts.PropertyDeclaration;

const DEFAULT_CONNECTION = /^(?:get(?:DataSource|Connection)Token\(\)|DataSource|EntityManager|Sequelize|MikroORM)$/;

/** Returns the properties of a class, including those that its constructor's parameters declare. */
export function fieldsOf(owner: ts.ClassDeclaration): readonly Field[] {
  return owner.members.flatMap((each): readonly Field[] => {
    if (ts.isConstructorDeclaration(each))
      return each.parameters.filter((one) => ts.isParameterPropertyDeclaration(one, each));
    if (!ts.isPropertyDeclaration(each)) return [];
    return [each];
  });
}

/** Replaces a look-up in Nest's container by the field into which the subscriber's class has the same injected. */
export function findInjected(
  host: FunctionNode,
  { text }: ClientSource,
  orm: OrmRewriter | undefined,
): ClientSource | null {
  // Splits `find(PrismaService).client` into its token and the properties after it.
  const [, token, path = ''] = /^find\(((?:[^()]|\(\))*)\)((?:\.[\w$]+)*)$/.exec(text) ?? [];
  const owner = ts.findAncestor(host, ts.isClassDeclaration);
  if (token === undefined || owner === undefined) return null;
  const fields = fieldsOf(owner).filter(({ questionToken }) => questionToken === undefined);
  const isSame = (field: Field): boolean =>
    tokenOf(field)?.getText() === token && (path === '' || field.type?.getText() === token);
  const wantsDefault = path === '' && DEFAULT_CONNECTION.test(token);
  const field = fields.find(isSame) ?? fields.find((each) => wantsDefault && isOnDefaultConnection(each, orm));
  if (field === undefined) return null;
  return { text: `this.${field.name.getText()}${path}`, imports: [] };
}

/** A repository or model leads to its connection, too. */
function isOnDefaultConnection(field: Field, orm: OrmRewriter | undefined): boolean {
  const [only, other] = decoratorsOf(field).map(({ expression }) => expression);
  if (only === undefined)
    return orm?.provider !== undefined && DEFAULT_CONNECTION.test(tokenOf(field)?.getText() ?? '');
  return (
    other === undefined &&
    ts.isCallExpression(only) &&
    only.arguments.length === orm?.injectors?.[only.expression.getText()]
  );
}
