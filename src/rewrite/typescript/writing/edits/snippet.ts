/** Writes the snippet that comes with a refusal: the explicit form, with the handler's own last write and publishes. */
import type { Finding, Publish, Write } from '../../../../core/finding.js';
import { shellWord } from '../../../../core/invocation.js';
import { ts } from '../../../../core/typescript.js';
import { findCall, findIn, statementOf } from '../../../../editing/ast.js';
import { projectOf } from '../../../../editing/project.js';
import { supports } from '../../../../outbox-code/api-level.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';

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
  const { workspace, service } = context;
  const [{ handler, writes }] = findings;
  const write = writes.findLast(({ order }) => order !== 'after') ?? writes[0];
  const source = workspace.read(handler.file)?.slice(handler.span.start, handler.span.end) ?? '';
  const name = /\bevent\b/.test(source) ? 'storedEvent' : 'event';
  const stores = findings.map(({ publish }) => `await ${name}.store(tx, () => ${readPublish(publish, context)});`);
  const update = supports(workspace, service, 'explicitForm') ? [] : ["// First run 'outboxify update --write'."];
  return [
    ...update,
    `// In ${handler.name}, in place of the last write and the publish. Code between the two goes before or after this.`,
    `const ${name} = outboxEvent([]${renderOptions(findings)});`,
    ...(write === undefined ? stores : renderTransaction(write, [...new Set(stores)], context)),
    `await ${name}.send();`,
    `// Then run 'outboxify rewrite ${shellWord(handler.name)} --to dual-publish --write' for its imports, route and recovery.`,
  ].join('\n');
}

function renderOptions(findings: readonly Finding[]): string {
  return findings.some(({ hasSeparateWrites }) => hasSeparateWrites) ? ", { protection: 'last-write' }" : '';
}

function renderTransaction(write: Write, stores: readonly string[], context: CodemodContext): readonly string[] {
  if (write.transaction !== null)
    return [
      `// Last in the transaction of '${write.transaction.function}', with its handle as tx:`,
      ...stores,
      '// Right after its commit:',
    ];
  const call = findOwnCall(write, context);
  const isDirect = write.path.length === 0;
  const root = isDirect ? ROOT.exec(call?.getText() ?? '')?.[0] : undefined;
  const option = OPTIONS[write.orm];
  const { statement, result } = readStatement(call);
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
    `${result === null ? '' : `const ${result} = `}await transaction(${database}, async (tx) => {`,
    ...body.map((line) => `  ${line}`),
    '});',
  ];
}

/** Returns the awaited expression around a call, and the names that it declares. */
function readStatement(call: ts.Node | null): { readonly statement: string; readonly result: string | null } {
  const statement = call === null ? undefined : statementOf(call)?.statement;
  const [declaration] =
    statement !== undefined && ts.isVariableStatement(statement) ? statement.declarationList.declarations : [];
  const chain = call === null ? 'write()' : findChainEnd(call).getText();
  const isResult =
    declaration?.initializer !== undefined &&
    call !== null &&
    ts.isAwaitExpression(declaration.initializer) &&
    declaration.initializer.expression === findChainEnd(call);
  const isPlain =
    isResult &&
    findIn(declaration.name, (node) => ts.isBindingElement(node) && node.initializer !== undefined) === undefined;
  const result = isPlain ? declaration.name.getText() : null;
  return { statement: `${result === null ? '' : `const ${result} = `}await ${chain};`, result };
}

function readPublish(publish: Publish, context: CodemodContext): string {
  const call = findOwnCall(publish, context);
  return call === null ? 'publish()' : findChainEnd(call).getText();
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
