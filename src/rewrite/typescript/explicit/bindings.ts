/** Knows for each library how a write is given a transaction's handle, and which object opens that transaction. */
import { ts } from '../../../core/typescript.js';
import { findPropertyValue, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { hasOldTypeorm } from '../../../outbox-code/node/old-typeorm.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { findChain, isInvocation, type Chain, type Link } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, isInSources } from '../reading/code/sources.js';
import { describe, fileOf, rangeOf, type QueryStep, type TraceFrame } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { isModel } from '../reading/queries/models.js';
import { keyOf } from '../reading/values/origins.js';
import { isOnWrapper } from '../rules/handle-rules.js';
import { addArgument, checkNotWrapped, findGivenArgument, findOmittedParameter } from './parameters.js';
import { hasMockingTests } from './project-tests.js';
import type { FormState } from './sites.js';
import { findWrapper } from './wrappers.js';

export interface Binding {
  /** The function that is edited. */
  readonly frame: TraceFrame;
  /** The object for `transaction` is this expression of that function, followed by `suffix`. */
  readonly database: ts.Expression;
  readonly suffix: string;
  /** The optional parameter through which the write takes a handle already. */
  readonly parameter: ts.ParameterDeclaration | null;
  /** The type of a new parameter. Null if the database is its default value. */
  readonly type: { readonly name: string; readonly package: string } | null;
  /** The method whose arguments change. */
  readonly method: string | null;
  /** Makes the write use a handle, which a function's other callers may leave out. */
  readonly bind: (handle: string, isOptional: boolean) => void;
}

/** For each method that runs one statement, the index of its options. */
const SEQUELIZE_OPTIONS: Readonly<Record<string, number>> = {
  create: 1,
  bulkCreate: 1,
  upsert: 1,
  update: 1,
  increment: 1,
  decrement: 1,
  query: 1,
  destroy: 0,
  restore: 0,
  save: 0,
  findAll: 0,
  findOne: 0,
  findByPk: 1,
  count: 0,
};

/** Writes of many documents are missing: a transaction has a time limit, and would undo their part before an error. */
const MONGODB_OPTIONS: Readonly<Record<string, number>> = {
  save: 0,
  create: 1,
  insertOne: 1,
  deleteOne: 1,
  findOneAndDelete: 1,
  findByIdAndDelete: 1,
  updateOne: 2,
  replaceOne: 2,
  findOneAndUpdate: 2,
  findOneAndReplace: 2,
  findByIdAndUpdate: 2,
};

export function readBinding(state: FormState, host: TraceFrame, write: QueryStep): Binding {
  const { node, orm } = write;
  const chain = isInvocation(node) ? findChain(state.code, node) : null;
  const lacksTransactions = orm.lacksTransactionsOn === state.code.context.service.database;
  if (chain === null || orm.tasks !== undefined || orm.modules.includes('bookshelf') || lacksTransactions)
    refuse('receiver-unknown', `The source does not show how ${describe(node)} can be given a transaction.`);
  const type = chain.links[0].type ?? '';
  if (orm.transactionOption === 'transaction') return bindSequelize(state, host, write, chain);
  if (orm.transactionOption === 'session') return bindMongodb(state, host, write, chain);
  if (orm.id === 'knex' && type === 'Model') return bindObjection(state, host, write, chain);
  if (type === 'BaseEntity') refuse('active-record', `${describe(node)} cannot be passed a transaction.`);
  const isClient = /^(?:Pool|Knex|Database|Kysely|PrismaClient|EntityManager)$/.test(type);
  const isOnClient = isClient || (type === 'Delegate' && write.root !== chain.receiver);
  const isOfTypeorm = orm.id === 'typeorm' && /^(?:Repository|DataSource)$/.test(type);
  if (
    (!isOnClient && !isOfTypeorm) ||
    isOnWrapper(state.code, write) ||
    chain.links.some(({ method }) => /^(?:promise|transacting|batchInsert)$/.test(method))
  )
    refuse('receiver-unknown', `${describe(node)} does not start from an object that can open a transaction.`);
  const override =
    isOfTypeorm && type === 'Repository' ? findRepositoryOverride(state.code, chain.links[0].method) : undefined;
  if (override !== undefined)
    refuse(
      'receiver-unknown',
      `${describe(node)} may run ${describe(override)}, which the transaction's repository lacks.`,
    );
  return bindRoot(state, host, { frame: write.frame, root: write.root }, isOfTypeorm ? type : null);
}

/** A value that is declared as a `Repository` may be one of the project's own, which has replaced a method of the query. */
export function findRepositoryOverride(code: Code, method: string): ts.Node | undefined {
  const isOfRepository = ({ parent }: ts.Node): boolean =>
    ts.isClassLike(parent)
      ? parent.heritageClauses?.some((clause) => /^extends \w*Repository\b/.test(clause.getText())) === true
      : ts.isCallExpression(parent.parent) && methodOf(parent.parent) === 'extend';
  const isMember = (node: ts.Node): node is ts.MethodDeclaration | ts.PropertyDeclaration | ts.PropertyAssignment =>
    ts.isMethodDeclaration(node) || ts.isPropertyDeclaration(node) || ts.isPropertyAssignment(node);
  return findInSources(code, /\bextends Repository\b|Repository\([^()]*\)\s*\.extend\(/, isMember).find(
    (member) => member.name.getText() === method && isOfRepository(member),
  )?.name;
}

/** Replaces the object that the query starts from. `typeorm` is its type, if that is not the type of the handle. */
function bindRoot(
  state: FormState,
  host: TraceFrame,
  { frame, root }: { readonly frame: TraceFrame; readonly root: ts.Expression },
  typeorm: string | null,
): Binding {
  const { code, edits } = state;
  const given = frame === host ? null : findGivenArgument(frame, root);
  if (given !== null && frame.parent !== null && typeorm === null) {
    const call = frame.site ?? given;
    checkNotWrapped(call, findWrapper(code, call, frame.fn));
    return bindRoot(state, host, { frame: frame.parent, root: given }, null);
  }
  const optional = frame === host ? null : readOptionalRoot(frame, root);
  const bind = (handle: string, isOptional: boolean): void => {
    const text = root.getText();
    // TypeORM 0.2 has no `withRepository`. That calls the constructor of a custom repository, which may take other arguments.
    const isByTarget =
      hasOldTypeorm(code.context.workspace, code.context.service) || isInSources(code, /\bextends Repository\b/);
    const ofRepository = isByTarget ? `${handle}.getRepository(${text}.target)` : `${handle}.withRepository(${text})`;
    const bound = typeorm === 'Repository' ? ofRepository : handle;
    const mayLack = typeorm !== null && (isOptional || hasMockingTests(code, fileOf(root)));
    const either =
      bound === handle
        ? `(${handle} ${isJavaScript(fileOf(root)) ? '||' : '??'} ${text})`
        : `(${handle} ? ${bound} : ${text})`;
    edits.set.replace(fileOf(root), rangeOf(root), mayLack ? either : bound);
  };
  const type = typeorm === null ? null : { name: 'EntityManager', package: 'typeorm' };
  return { frame, database: root, suffix: '', parameter: null, type, method: null, bind, ...optional };
}

/** Reads `tx = db` among the parameters, `tx ?? db` and `tx ? … : db`, also through a constant. */
function readOptionalRoot(frame: TraceFrame, root: ts.Expression): Pick<Binding, 'database' | 'parameter'> | null {
  const node = unwrap(root);
  const read = (test: ts.Expression, database: ts.Expression | undefined): ReturnType<typeof readOptionalRoot> => {
    const parameter = findOmittedParameter(frame, test);
    return parameter === null || database === undefined ? null : { parameter, database };
  };
  if (ts.isConditionalExpression(node)) return read(node.condition, node.whenFalse);
  if (ts.isBinaryExpression(node))
    return /^(?:\?\?|\|\|)$/.test(node.operatorToken.getText()) ? read(node.left, node.right) : null;
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (variable?.initializer === undefined) return null;
  return ts.isParameter(variable) ? read(node, variable.initializer) : readOptionalRoot(frame, variable.initializer);
}

function bindObjection({ edits }: FormState, host: TraceFrame, { frame, node }: QueryStep, chain: Chain): Binding {
  const [{ node: call, method }] = chain.links;
  const at = { query: 0, $query: 0, relatedQuery: 1, $relatedQuery: 1 }[method];
  const hasSeveral = chain.links.some((link) => /Graph|^(?:un)?relate$/.test(link.method));
  const given = ts.isCallExpression(call) ? call.arguments[at ?? 0] : undefined;
  const parameter = given === undefined || frame === host ? null : findOmittedParameter(frame, given);
  if (at === undefined || hasSeveral || !ts.isCallExpression(call) || (given !== undefined && parameter === null))
    refuse('query-unsupported', `${describe(node)} is not one statement that can be given a transaction.`);
  return {
    frame,
    database: chain.receiver,
    suffix: method.startsWith('$') ? '.$knex()' : '.knex()',
    parameter,
    type: { name: 'TransactionOrKnex', package: 'objection' },
    method,
    bind: (handle) => addArgument(edits.set, call, at, handle),
  };
}

function bindSequelize(state: FormState, host: TraceFrame, write: QueryStep, { links, receiver }: Chain): Binding {
  const link = links.at(-1) ?? links[0];
  const [first] = ts.isCallExpression(link.node) ? link.node.arguments : [];
  const takesKey = link.method === 'update' && first !== undefined && ts.isStringLiteralLike(first);
  const at = takesKey ? undefined : SEQUELIZE_OPTIONS[link.method];
  return {
    ...bindOptions(state, host, write, { link, at, key: 'transaction' }),
    database: findModelOfNewRow(receiver),
    suffix: links[0].type === 'Sequelize' ? '' : '.sequelize',
    type: { name: 'Transaction', package: 'sequelize' },
  };
}

function bindMongodb(state: FormState, host: TraceFrame, write: QueryStep, { links, receiver, orm }: Chain): Binding {
  const { code, edits } = state;
  const link = links.findLast(({ method }) => !/^(?:exec|lean|select)$/.test(method)) ?? links[0];
  if (write.node.getText().includes('$inc'))
    refuse(
      'shared-transaction',
      `${describe(write.node)} may update a shared counter, for which transactions would compete.`,
    );
  const isOfDocument = orm.hasActiveModels === true && link.method === 'save';
  const isAmbiguous =
    orm.hasActiveModels === true && /^(?:update|delete|replace)One$/.test(link.method) && !isModel(code, receiver);
  const binding = bindOptions(state, host, write, {
    link,
    at: isAmbiguous ? undefined : MONGODB_OPTIONS[link.method],
    key: 'session',
  });
  const database = findModelOfNewRow(receiver);
  const needsArray = link.method === 'create' && binding.parameter === null;
  const document = needsArray ? readCreatedDocument(link) : null;
  return {
    ...binding,
    database,
    suffix: isOfDocument && database === receiver ? '.db' : '',
    type: { name: 'ClientSession', package: orm.id },
    bind: (handle, isOptional) => {
      if (document !== null) edits.set.insert(fileOf(document), document.getStart(), '[');
      if (document !== null) edits.set.insert(fileOf(document), document.end, ']');
      binding.bind(handle, isOptional);
      const use = useOf(link.node);
      const isDropped = use.kind === 'awaited' && ts.isExpressionStatement(use.node.parent);
      if (document !== null && !isDropped)
        edits.set.insert(fileOf(document), link.node.end, '.then(([created]) => created)');
    },
  };
}

/** Mongoose's `create(document, options)` takes the options for a second document, so the first goes into an array. */
function readCreatedDocument({ node }: Link): ts.Expression {
  const [document, other] = ts.isCallExpression(node) ? node.arguments : [];
  const value = document && unwrap(document);
  const variable = value !== undefined && ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  const type = variable !== null && !ts.isBindingElement(variable) ? variable.type?.getText() : undefined;
  const isObject =
    (value !== undefined && ts.isObjectLiteralExpression(variable?.initializer ?? value)) ||
    (type !== undefined && !/\[\]|Array|\bany\b/.test(type));
  if (document === undefined || other !== undefined || !isObject)
    refuse('query-unsupported', `The source does not show that ${describe(node)} is given one document.`);
  return document;
}

/** Returns `Order` for `new Order(…)` and `Order.build(…)`, also through a constant. Otherwise the expression itself. */
function findModelOfNewRow(receiver: ts.Expression): ts.Expression {
  const node = unwrap(receiver);
  const value = ts.isIdentifier(node) ? findVariable(node, node.text)?.initializer : node;
  if (value !== undefined && ts.isNewExpression(value) && !/Sequelize|MongoClient/.test(value.expression.getText()))
    return value.expression;
  const callee = value !== undefined && ts.isCallExpression(value) ? value.expression : null;
  return callee !== null && ts.isPropertyAccessExpression(callee) && callee.name.text === 'build'
    ? callee.expression
    : receiver;
}

/** Adds the handle to the options of a call, which are its argument number `at`. */
function bindOptions(
  { edits }: FormState,
  host: TraceFrame,
  { frame, node }: QueryStep,
  { link, at, key }: { readonly link: Link; readonly at: number | undefined; readonly key: string },
): Pick<Binding, 'frame' | 'parameter' | 'method' | 'bind'> {
  const { node: call, method } = link;
  const isPlain =
    ts.isCallExpression(call) && !call.arguments.some((each) => ts.isSpreadElement(each) || isFunctionNode(each));
  if (at === undefined || !isPlain || call.arguments.length < at || call.arguments.length > at + 1)
    refuse('query-unsupported', `${describe(node)} is not one statement that can be given a transaction.`);
  const given = call.arguments[at];
  const options = given !== undefined && ts.isBinaryExpression(given) ? given.right : given;
  const properties = options !== undefined && ts.isObjectLiteralExpression(options) ? options.properties : [];
  const own = properties.find((each) => !ts.isSpreadAssignment(each) && keyOf(each) === key);
  const value = own && findPropertyValue(own);
  const parameter = value && frame !== host ? findOmittedParameter(frame, value) : null;
  const isLiteral =
    given === undefined || (ts.isObjectLiteralExpression(given) && !properties.some(ts.isSpreadAssignment));
  if (parameter === null && (own !== undefined || !isLiteral))
    refuse('transaction-handed-in', `The options of ${describe(node)} may have a transaction already.`);
  const unfit = properties.find(
    (each) => !ts.isSpreadAssignment(each) && /^(?:include|writeConcern|w|j|populate)$/.test(keyOf(each)),
  );
  if (unfit !== undefined)
    refuse('query-unsupported', `${describe(unfit)} would mean something else in a transaction.`);
  const bind = (handle: string, isOptional: boolean): void => {
    const property = handle === key ? key : `${key}: ${handle}`;
    // Even an undefined `session` replaces the one that a document was loaded with.
    const guard = isOptional && key === 'session' && method === 'save' ? `${handle} && ` : '';
    const last = properties.at(-1);
    if (given === undefined) addArgument(edits.set, call, at, `${guard}{ ${property} }`);
    else if (last === undefined) edits.set.replace(fileOf(given), rangeOf(given), `${guard}{ ${property} }`);
    else {
      const space = /\s*$/.exec(last.getFullText().slice(0, last.getLeadingTriviaWidth()))?.[0] ?? '';
      const added = guard === '' ? property : `...(${guard}{ ${property} })`;
      edits.set.insert(fileOf(last), last.end, `,${space.includes('\n') ? space : ' '}${added}`);
    }
  };
  return { frame, parameter, method, bind };
}
