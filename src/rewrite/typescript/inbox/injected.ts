/**
 * Finds a field into which Nest already injects the database, such as `constructor(private readonly db: DataSource)`.
 *
 * The inbox can then use `database: () => this.db`, and the class needs no `ModuleRef` to look the database up.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, type FunctionNode } from '../../../editing/ast.js';
import type { ClientSource } from '../../../outbox-code/node/route-file.js';
import { tokenOf } from '../reading/values/client-source.js';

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

/**
 * Returns `this.field` for a look-up `find(Token)` (see database.ts), if the subscriber's class has such a field.
 * Otherwise null.
 */
export function findInjected(
  host: FunctionNode,
  { text }: ClientSource,
  orm: OrmFacts | undefined,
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

/**
 * True if a field is the default connection, or a repository or model on it, as with `@InjectRepository(Order)`. A
 * connection's name would be one more argument of that decorator.
 */
function isOnDefaultConnection(field: Field, orm: OrmFacts | undefined): boolean {
  const [only, second] = decoratorsOf(field).map(({ expression }) => expression);
  if (only === undefined)
    return orm?.provider !== undefined && DEFAULT_CONNECTION.test(tokenOf(field)?.getText() ?? '');
  return (
    second === undefined &&
    ts.isCallExpression(only) &&
    only.arguments.length === orm?.injectors?.[only.expression.getText()]
  );
}
