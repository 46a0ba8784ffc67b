/**
 * Sends database calls through a transaction's manager: `this.orders.save(order)` becomes
 * `manager.withRepository(this.orders).save(order)`. TypeORM runs a query in a transaction only if it goes through that
 * transaction's manager. Making it do so is called binding here.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, findNode, isInside, unwrap } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';
import { findVariable } from '../../../../editing/scope.js';
import { findManifests } from '../../../../workspace/manifests.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { methodOf } from '../../reading/code/method-name.js';
import { describe, fileOf, rangeOf } from '../../reading/code/steps.js';
import { callsOf, usesDatabase, type LocatedCall } from '../calls.js';
import { fieldOf } from './members.js';

/** Writes the expressions by which database calls reach the transaction. */
export interface Binder {
  /** For a repository of TypeORM's own class. */
  repository(receiver: ts.Expression): string;
  /**
   * For a repository that may be of the project's own class, which `withRepository` cannot safely create again. A plain
   * repository for the same entity is used instead.
   */
  customRepository(receiver: ts.Expression): string;
  /** For an entity manager, or whatever has one. */
  manager(receiver: ts.Expression, kind: 'manager' | 'data-source'): string;
}

/** Code of one function that is to run in the transaction. */
export interface BindScope {
  readonly edits: EditSet;
  readonly context: CodemodContext;
  readonly roots: readonly ts.Node[];
  readonly binder: Binder;
  /** Passes the manager to a function of the project. */
  handDown(call: LocatedCall): void;
}

/** The methods that run no query themselves, and return a repository or a query builder. */
const GIVERS = /^(?:createQueryBuilder|getRepository|getTreeRepository)$/;

/** Binds the calls on the ORM to the transaction's manager, and hands that down to functions of the project. */
export function enlist(scope: BindScope): void {
  const calls = callsOf(scope.roots, scope.context);
  const givers = calls.filter(({ call, node }) => call.receiver?.module === 'typeorm' && GIVERS.test(methodOf(node)));
  const isBound = (node: ts.Expression): boolean => givers.some((giver) => giver.node === firstCall(node));
  for (const located of calls) {
    if (located.call.callee.kind === 'project' && usesDatabase(located.call)) scope.handDown(located);
    else if (usesDatabase(located.call) || givers.includes(located)) bindCall(scope, located, isBound);
  }
}

/** The first call of a chain: `a.b()` in `a.b().c().d()`. */
function firstCall(expression: ts.Expression): ts.Expression {
  const node = unwrap(expression);
  const callee = ts.isCallExpression(node) ? unwrap(node.expression) : null;
  const receiver = callee !== null && ts.isPropertyAccessExpression(callee) ? unwrap(callee.expression) : null;
  return receiver !== null && ts.isCallExpression(receiver) ? firstCall(receiver) : node;
}

/** Replaces the receiver of one TypeORM call. Refuses a receiver that cannot be bound. */
function bindCall(scope: BindScope, { call, node }: LocatedCall, isBound: (node: ts.Expression) => boolean): void {
  const { edits, binder, context, roots } = scope;
  const named = describe(node.expression);
  const { receiver } = call;
  const expression = receiver?.span.file === fileOf(node) ? findNode(node.getSourceFile(), receiver.span) : null;
  if (receiver === null || expression === null || !ts.isExpression(expression) || expression.getText() === 'super')
    refuse('receiver-unknown', `The source does not show which repository or manager ${named} goes through.`);
  if (receiver.module !== 'typeorm')
    refuse('no-codemod', `${named} goes through '${receiver.module}', which cannot be bound to the transaction.`);
  // The chain starts with a call such as `getRepository(…)`, and binding that call covers the rest.
  if (isBound(expression)) return;
  if (ts.isOptionalChain(node) || mayBeMissing(unwrap(expression)))
    refuse(
      'receiver-unknown',
      `${describe(expression)} is optional, and would be bound to the transaction where it is missing.`,
    );
  const bind = (text: string): void => edits.replace(fileOf(node), rangeOf(expression), text);
  if (ts.isCallExpression(unwrap(expression))) refuseUnbound(named);
  // `SelectQueryBuilder`, `UpdateQueryBuilder` and the like are all 'QueryBuilder'.
  switch (receiver.type.replace(/^\w+(?=QueryBuilder$)/, '')) {
    case 'Repository':
    case 'TreeRepository':
      return bind(isCustom(expression, context) ? binder.customRepository(expression) : binder.repository(expression));
    case 'EntityManager':
      return bind(binder.manager(expression, 'manager'));
    case 'DataSource':
    case 'Connection':
      if (methodOf(node) === 'query' || GIVERS.test(methodOf(node)))
        return bind(binder.manager(expression, 'data-source'));
      break;
    case 'BaseEntity':
      return refuse(
        'active-record',
        `${named} saves itself, on a connection of its own. Save it through a repository.`,
      );
    case 'QueryBuilder': {
      const value = findVariable(expression, unwrap(expression).getText())?.initializer;
      if (value !== undefined && isBound(value) && roots.some((root) => isInside(value, root))) return;
      refuse(
        'query-builder-outside',
        `${describe(expression)} is made outside of the transaction. Make it where it is executed.`,
      );
    }
  }
  refuseUnbound(named);
}

function refuseUnbound(named: string): never {
  refuse('receiver-unknown', `${named} cannot be sent through the manager of the transaction.`);
}

/** Whether a receiver is a parameter or a field with `?` or `@Optional()`, also through a constant. */
function mayBeMissing(receiver: ts.Expression): boolean {
  const variable = ts.isIdentifier(receiver) ? findVariable(receiver, receiver.text) : null;
  if (variable !== null && ts.isParameter(variable) && variable.questionToken !== undefined) return true;
  const field = fieldOf(variable?.initializer ?? receiver);
  return field !== null && (field.questionToken !== undefined || decoratorNames(field).includes('Optional'));
}

/**
 * Whether a receiver may be of a class of the project. Only what `@InjectRepository` gives is surely TypeORM's own:
 * `withRepository` makes a new instance by the constructor, and another class may have another one.
 */
function isCustom(receiver: ts.Expression, context: CodemodContext): boolean {
  const field = fieldOf(findVariable(receiver, unwrap(receiver).getText())?.initializer ?? receiver);
  const type = /^[\w$]+/.exec(field?.type?.getText() ?? '')?.[0] ?? '';
  return (
    field === null ||
    !decoratorNames(field).includes('InjectRepository') ||
    projectOf(context.workspace).moduleOf(fileOf(field), type) !== 'typeorm' ||
    isProvidedByProject(field, context) ||
    keepsItsManager(context)
  );
}

/**
 * Whether `@InjectRepository` may give a class of the project: it names a repository class, or the project has its own
 * provider for the entity's token.
 */
function isProvidedByProject(property: ts.Node, { workspace }: CodemodContext): boolean {
  const project = projectOf(workspace);
  const token = /@InjectRepository\(\s*(\w+)/.exec(property.getText())?.[1] ?? '';
  const declared = project.findType(fileOf(property), token)?.node;
  if (declared?.heritageClauses !== undefined && !decoratorNames(declared).some((name) => name.endsWith('Entity')))
    return true;
  const provider = new RegExp(`provide:\\s*getRepositoryToken\\(\\s*(?:${token}\\b|[a-z])`);
  return project
    .filesMentioning('getRepositoryToken')
    .some((other) => !isTestFile(other) && provider.test(workspace.read(other) ?? ''));
}

/**
 * Whether repositories carry a manager that `withRepository` would copy along: typeorm-transactional keeps the original
 * one in a property of each repository, and TypeORM assigns the properties of the old repository to the new one, over
 * the transaction's manager.
 */
function keepsItsManager({ workspace }: CodemodContext): boolean {
  return findManifests(workspace).some(({ dependencies }) =>
    [...dependencies].some((name) => name.startsWith('typeorm-transactional')),
  );
}
