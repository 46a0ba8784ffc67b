/**
 * Finds the connection that Nest injects into a field, by the ORM's decorator or through a provider of the project:
 *
 *     @InjectEntityManager('reports') manager
 *     @Inject(MANAGER) manager   // { provide: MANAGER, useExisting: getEntityManagerToken('reports') }
 */
import type { OrmFacts } from '../../../../adapters/orm-facts.js';
import { ts } from '../../../../core/typescript.js';
import { findIn } from '../../../../editing/ast.js';
import { oncePerView, type Code } from '../code/code.js';
import { findInSources, oncePerService } from '../code/sources.js';
import { injectionsOf } from '../values/constants.js';
import { keyOf } from '../values/origins.js';
import { isDefaultConnection } from './pool-makers.js';

/** A function such as `getRepositoryToken` takes the same arguments as its decorator, `InjectRepository`. */
const TOKEN_GETTER = /\bget(\w+)Token\b/;

/** Returns 'default', the source text of a name, or undefined if no injection shows the connection of a query's root. */
export function findInjectedConnection(code: Code, orm: OrmFacts, root: ts.Node): string | undefined {
  return (
    knownConnections(code, orm).getOrInsertComputed(root, () => readConnection(code, orm, root) ?? null) ?? undefined
  );
}

const knownConnections = oncePerView((_code, _orm: OrmFacts) => new Map<ts.Node, string | null>());

function readConnection(code: Code, orm: OrmFacts, root: ts.Node): string | undefined {
  const connectionOf = (node: ts.Node): string | undefined => {
    if (!ts.isCallExpression(node)) return undefined;
    const index = orm.injectors?.[node.expression.getText().replace(TOKEN_GETTER, 'Inject$1')];
    if (index === undefined) return undefined;
    const name = node.arguments[index];
    return isDefaultConnection(code, name) ? 'default' : name?.getText();
  };
  const field = findIn(root, (node) => ts.isPropertyAccessExpression(node) && node.expression.getText() === 'this');
  const [injection] = field === undefined ? [] : injectionsOf(field as ts.Expression);
  if (injection === undefined) return undefined;
  if (injection.expression.getText() !== 'Inject') return connectionOf(injection);
  const providers = findProvidedTokens(code.withLibraries(), null)
    .filter(({ initializer }) => initializer.getText() === injection.arguments[0]?.getText())
    .map(({ parent }) => parent);
  // A factory can return anything, so a provider that mentions the default connection proves nothing.
  const isNamed = (node: ts.Node): boolean => (connectionOf(node) ?? 'default') !== 'default';
  const [named] = [injection, ...providers].flatMap((each) => findIn(each, isNamed) ?? []);
  return named === undefined ? undefined : connectionOf(named);
}

const findProvidedTokens = oncePerService((code, _: null) =>
  findInSources(code, TOKEN_GETTER, ts.isPropertyAssignment).filter((each) => keyOf(each) === 'provide'),
);
