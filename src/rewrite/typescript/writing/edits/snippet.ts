/** Writes the snippet that comes with a refusal: the explicit form, with the handler's own last write and publishes. */
import type { Finding, Publish, Write } from '../../../../core/finding.js';
import { shellWord } from '../../../../core/invocation.js';
import { labelOf } from '../../../../core/subject.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findCall, findIn, isInside, statementOf } from '../../../../editing/ast.js';
import { projectOf } from '../../../../editing/project.js';
import { declaredNames } from '../../../../editing/scope.js';
import { supports } from '../../../../outbox-code/api-level.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { isJavaScript } from '../../../engine/languages.js';
import { useOf } from '../../reading/code/uses.js';
import { withConditions } from './snippet-conditions.js';

/** How a write gets the handle, for the libraries in which that does not replace the client. */
const OPTIONS: Readonly<Partial<Record<string, string>>> = {
  objection: 'Model.query(tx)',
  typeorm: 'tx.withRepository(repository), or tx in place of the manager',
  'mikro-orm': 'tx.flush()',
  sequelize: 'the option { transaction: tx }',
  mongodb: 'the option { session: tx }',
  mongoose: 'the option { session: tx }; create takes it only after an array',
};

/** What `transaction` takes, given the object that a write is called on. */
const DATABASES: Readonly<Partial<Record<string, string>>> = { objection: '.knex()', sequelize: '.sequelize' };

/** The first name of a call chain, or a field of `this`. */
const ROOT = /^(?:this\.)?[\w$]+/;

export function renderSnippet(findings: HandlerFindings, context: CodemodContext): string {
  const { workspace, service, analysis } = context;
  const [{ handler, writes }] = findings;
  const earlier = writes.filter(({ order }) => order !== 'after');
  const write = earlier.findLast((each) => !isDiscarded(findOwnCall(each, context))) ?? earlier.at(-1) ?? writes[0];
  const call = write === undefined ? null : findOwnCall(write, context);
  const source = workspace.read(handler.file)?.slice(handler.span.start, handler.span.end) ?? '';
  const name = /\bevent\b/.test(source) ? 'storedEvent' : 'event';
  const publishes = [...new Set(findings.map(({ publish }) => findOwnCall(publish, context)))];
  const stores = publishes.flatMap((publish) => {
    const store = `await ${name}.store(tx, () => ${publish === null ? 'publish()' : findChainEnd(publish).getText()});`;
    return publish === null || call === null ? [store] : withConditions(store, findChainEnd(publish), call);
  });
  const receiver = readReceiver(publishes.at(-1) ?? null);
  const update = supports(workspace, service, 'explicitForm') ? [] : ["// First run 'outboxify update --write'."];
  const handlers = analysis.result.findings.map((each) => each.handler);
  return [
    ...update,
    `// In ${handler.name}, in place of the last write and the publish. Code between the two goes before or after this.`,
    `const ${name} = outboxEvent${receiver !== '' && !isJavaScript(handler.file) ? '<any>' : ''}([]${renderOptions(findings, receiver !== '')});`,
    ...(write === undefined ? stores : renderTransaction(write, call, readStatement(call, publishes), stores)),
    ...(publishes.some(isDiscarded) ? ["// Leave 'await' out if the handler must not wait for the broker."] : []),
    `${receiver}await ${name}.send();`,
    `// Then run 'outboxify rewrite ${shellWord(labelOf(handler, handlers))} --to dual-publish --write' for its imports, route and recovery.`,
  ].join('\n');
}

function isDiscarded(call: ts.Node | null): boolean {
  return call !== null && useOf(call).kind === 'discarded';
}

/** Returns `const job = ` for a publish whose result is kept, and otherwise ''. */
function readReceiver(publish: ts.Node | null): string {
  const holder = publish === null ? null : useOf(publish).node.parent;
  return holder !== null && ts.isVariableDeclaration(holder) ? `const ${holder.name.getText()} = ` : '';
}

/** Without `withdraw`, a send during an outage returns a placeholder. */
function renderOptions(findings: readonly Finding[], usesResult: boolean): string {
  const options = [
    ...(findings.some(({ hasSeparateWrites }) => hasSeparateWrites) ? ["protection: 'last-write'"] : []),
    ...(usesResult ? ['withdraw: true'] : []),
  ];
  return options.length === 0 ? '' : `, { ${options.join(', ')} }`;
}

/** The statement with the write. `result` has the names that it declares. */
interface WriteStatement {
  readonly statement: string;
  readonly result: string | null;
  /** False if the handler has no such statement yet, as in a promise chain. */
  readonly isPresent: boolean;
}

function renderTransaction(
  write: Write,
  call: ts.Node | null,
  { statement, result, isPresent }: WriteStatement,
  stores: readonly string[],
): readonly string[] {
  if (write.transaction !== null)
    return [
      `// Last in the transaction of '${write.transaction.function}', with its handle as tx:`,
      ...stores,
      '// Right after its commit:',
    ];
  const isDirect = write.path.length === 0;
  const root = isDirect ? ROOT.exec(call?.getText() ?? '')?.[0] : undefined;
  const option = OPTIONS[write.orm];
  const isDone = option === undefined && root !== undefined && call !== null;
  const how = `with ${option ?? 'tx in place of the client'}`;
  const task = isDirect ? `Run this ${how}.` : `Pass tx down, and run the write at ${write.file}:${write.line} ${how}.`;
  const body = [
    ...(isDone ? [] : [`// ${task}`]),
    isDone ? statement.replace(call.getText(), () => call.getText().replace(ROOT, 'tx')) : statement,
    ...stores,
    ...(result === null ? [] : [`return ${result};`]),
  ];
  const database = root === undefined ? 'database' : root + (DATABASES[write.orm] ?? '');
  return [
    ...(isPresent ? [] : ['// First await the write in a statement of its own, in an async function.']),
    ...(root === undefined ? ["// 'database' stands for the pool, client or data source of that write."] : []),
    `${result === null ? '' : `const ${result} = `}await transaction(${database}, async (tx) => {`,
    ...body.map((line) => `  ${line}`),
    '});',
  ];
}

function readStatement(call: ts.Node | null, publishes: readonly (ts.Node | null)[]): WriteStatement {
  const statement = call === null ? undefined : statementOf(call)?.statement;
  const isPresent =
    call !== null &&
    statement !== undefined &&
    (ts.isVariableStatement(statement) || ts.isExpressionStatement(statement)) &&
    enclosingFunction(statement) === enclosingFunction(call) &&
    findIn(statement, ts.isAwaitExpression) !== undefined &&
    !publishes.some((each) => each !== null && isInside(each, statement));
  if (!isPresent) return { statement: `await ${call?.getText() ?? 'write()'};`, result: null, isPresent };
  const names = declaredNames(statement);
  const result = names.length > 1 ? `{ ${names.join(', ')} }` : (names[0] ?? null);
  return { statement: statement.getText().replace(/;?$/, ';'), result, isPresent };
}

/** Returns the handler's call that leads to a write or a publish. */
function findOwnCall(effect: Write | Publish, { workspace }: CodemodContext): ts.Node | null {
  const { span } = effect.path[0] ?? effect;
  const source = projectOf(workspace).source(span.file);
  return source === null ? null : findCall(source, span);
}

function findChainEnd(call: ts.Node): ts.Node {
  const { parent } = call;
  const goesOn =
    ts.isPropertyAccessExpression(parent) && ts.isCallExpression(parent.parent) && parent.parent.expression === parent;
  return goesOn ? findChainEnd(parent.parent) : call;
}
