/**
 * Finds a transaction's owner: the data source or manager whose `transaction` method the rewrite calls, such as
 * `this.orders.manager` or `this.dataSource`. It has to be of the database that the queries use.
 */
import { findOrmRewriter } from '../../../../adapters/orms.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingClass, enclosingFunction, findIn, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { isTestFile } from '../../../../editing/project.js';
import { findVariable, moduleNames } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { Code } from '../../reading/code/code.js';
import { findPools } from '../../reading/pools/pools.js';
import { resolveTopLevel } from '../../reading/values/top-level.js';
import { callsOf, usesDatabase, type LocatedCall } from '../calls.js';
import type { Subject } from '../judge.js';
import { guardDecorated, injectMember, type Owner } from './injection.js';
import { fieldsOf } from './members.js';

/** A handler or subscriber, with the edits of its rewrite. */
export interface EditedFunction extends Subject {
  readonly edits: EditSet;
}

/**
 * Returns the first owner that is available: the manager of a query in the nodes, a field of the class or a constant of
 * the module, or else a newly injected data source.
 */
export function findOwner(edited: EditedFunction, nodes: readonly ts.Node[]): Owner {
  const { edits, file, fn, context } = edited;
  const [direct] = callsOf(nodes, context).flatMap((call) => ownerOf(call) ?? []);
  if (direct !== undefined) return { expression: direct, followUps: [] };
  const code = new Code(context);
  const typeorm = findOrmRewriter('typeorm');
  const pools = typeorm === undefined ? [] : findPools(code, typeorm);
  const owner = classOfThis(fn);
  if (owner === null && pools.length > 1)
    refuse(
      'several-data-sources',
      `The service has several data sources (${[...new Set(pools)].join(', ')}), and the source does not show which one '${edited.name}' writes to.`,
    );
  const present =
    owner === null ? dataSourceOfModule(code, edited) : dataSourceField(code, file, owner, pools.length === 1);
  if (present !== undefined) return { expression: present, followUps: [] };
  if (owner === null)
    refuse(
      'no-data-source',
      `'${edited.name}' writes through other functions, and its module (${file}) does not have the data source. Import it there by its name, and run this again.`,
    );
  guardDecorated(owner);
  guardInjectable(code);
  const imports = [{ name: 'DataSource', module: 'typeorm' }];
  return injectMember(edits, owner, { name: 'dataSource', type: 'DataSource', imports }, context);
}

/**
 * Returns the expression for the manager of the current ambient transaction. With typeorm-transactional, the `manager`
 * of any repository or data source is that one.
 */
export function findAmbientManager(edited: EditedFunction, nodes: readonly ts.Node[]): Owner {
  const { expression, followUps } = findOwner(edited, nodes);
  const type = callsOf(nodes, edited.context).find((call) => ownerOf(call) !== null)?.call.receiver?.type;
  const isManager = type === 'EntityManager' || expression.endsWith('.manager');
  return { expression: isManager ? expression : `${expression}.manager`, followUps };
}

/** Returns the class of the instance method that a function is, or is an arrow function in. */
export function classOfThis(fn: FunctionNode | null): ts.ClassDeclaration | null {
  if (fn !== null && ts.isArrowFunction(fn)) return classOfThis(enclosingFunction(fn));
  const isMethod = fn !== null && ts.isMethodDeclaration(fn);
  if (!isMethod) return null;
  if ((ts.getCombinedModifierFlags(fn) & ts.ModifierFlags.Static) !== 0) return null;
  return enclosingClass(fn);
}

/** Returns the expression that can open a transaction for a direct TypeORM query, such as `this.orders.manager`. */
function ownerOf({ call, node }: LocatedCall): string | null {
  if (call.callee.kind === 'project') return null;
  if (!usesDatabase(call)) return null;
  if (!ts.isPropertyAccessExpression(node.expression)) return null;
  const receiver = unwrap(node.expression.expression);
  // `dataSource.getRepository(Order).save(…)`: what gives the repository opens the transaction, too.
  if (ts.isCallExpression(receiver))
    return /^([\w$.]+)\.getRepository$/.exec(receiver.expression.getText())?.[1] ?? null;
  const type = call.receiver?.type ?? '';
  if (type === 'Repository' || type === 'TreeRepository') return `${receiver.getText()}.manager`;
  if (!/^(?:EntityManager|DataSource|Connection)$/.test(type)) return null;
  return receiver.getText();
}

/**
 * Returns the name of a module's constant, its own or an imported one, that holds a data source and is not shadowed.
 */
function dataSourceOfModule(code: Code, { file, fn }: EditedFunction): string | undefined {
  return [...moduleNames(fn.getSourceFile())].find((name) => {
    const declared = resolveTopLevel(code, file, name);
    const value = declared !== null && ts.isVariableDeclaration(declared) ? declared.initializer : undefined;
    const isHidden = (node: ts.Node): boolean =>
      enclosingFunction(findVariable(node, name) ?? fn.getSourceFile()) !== null;
    return value?.getText().startsWith('new DataSource(') === true && findIn(fn, isHidden) === undefined;
  });
}

/**
 * Returns an owner from the fields of a class. Unless the service has only one data source (`isOnly`), a field with an
 * initializer, a token or a connection's name does not count, since it may be of another database.
 */
function dataSourceField(
  { project }: Code,
  file: string,
  owner: ts.ClassDeclaration,
  isOnly: boolean,
): string | undefined {
  // `@InjectRepository(Order, 'other')`, `@InjectDataSource('other')`, `@Inject(TOKEN)`
  const isOther = /@Inject(?:Repository\([^,)]+,|(?:DataSource|EntityManager)?\([^)])/;
  const fields = fieldsOf(owner).filter(
    (field) => isOnly || (field.initializer === undefined && !isOther.test(field.getText())),
  );
  for (const type of ['DataSource', 'EntityManager', 'Repository', 'TreeRepository']) {
    const field = fields.find((each) => each.type?.getText().replace(/<[^]*/, '') === type);
    if (field === undefined || project.moduleOf(file, type) !== 'typeorm') continue;
    const member = `this.${field.name.getText()}`;
    return type.endsWith('Repository') ? `${member}.manager` : member;
  }
  return undefined;
}

/** Refuses unless Nest has a `DataSource` to inject: TypeOrmModule must be set up once, under the default name. */
function guardInjectable({ project, context: { service } }: Code): void {
  const setupsIn = (root: string): readonly string[] =>
    project.filesMentioning('TypeOrmModule.forRoot', root).filter((file) => !isTestFile(file));
  const files = setupsIn(service.root).length > 0 ? setupsIn(service.root) : setupsIn('.');
  const isNamed = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && /^TypeOrmModule\.forRoot[^]*\bname\s*:/.test(node.getText());
  const source = files[0] === undefined ? null : project.source(files[0]);
  if (source === null)
    refuse(
      'no-data-source',
      `No 'TypeOrmModule.forRoot' is in '${service.root}', so Nest has no DataSource to inject. Inject the one that the service has into the class, and run this again.`,
    );
  if (files.length > 1 || findIn(source, isNamed) !== undefined)
    refuse(
      'several-data-sources',
      `'${service.root}' sets up several data sources, or a named one. Inject the right one into the class, and run this again.`,
    );
}
