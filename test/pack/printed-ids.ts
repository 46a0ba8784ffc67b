import { readFileSync } from 'node:fs';
import { globSync } from 'tinyglobby';
import ts from 'typescript';

const ID = /^[a-z]+(?:-[a-z\d]+)*$/;

/** Returns the ids that the sources give to a `code`: as a field, a variable, or the argument of a function of the same file. */
export function findPrintedIds(): readonly string[] {
  // The codes in the configuration's schema are zod's, and are never printed.
  return globSync('src/**/*.ts', { ignore: 'src/workspace/config-schema.ts' }).flatMap((file) => {
    const text = readFileSync(file, 'utf8');
    return /\bcode(?:: (?:string|[^,;\n]*')|:\n| =)/.test(text) ? idsIn(file, text) : [];
  });
}

function idsIn(file: string, text: string): readonly string[] {
  const nodes: ts.Node[] = [];
  const collect = (node: ts.Node): void => void (nodes.push(node), node.forEachChild(collect));
  collect(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  const parameters = nodes.filter(ts.isParameter).filter(({ name }) => name.getText() === 'code');
  const values = nodes.flatMap((node) => {
    if (ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node))
      return node.name.getText() === 'code' ? (node.initializer ?? []) : [];
    if (!ts.isCallExpression(node)) return [];
    return parameters
      .filter(({ parent }) => nameOf(parent) === node.expression.getText())
      .flatMap((parameter) => node.arguments[parameter.parent.parameters.indexOf(parameter)] ?? []);
  });
  return values.flatMap(literalsOf).flatMap((node) => (ID.test(node.text) ? node.text : []));
}

function nameOf(fn: ts.SignatureDeclaration): string | undefined {
  return (ts.isVariableDeclaration(fn.parent) ? fn.parent : fn).name?.getText();
}

function literalsOf(node: ts.Expression): readonly ts.StringLiteral[] {
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(literalsOf);
  return ts.isStringLiteral(node) ? [node] : [];
}

/** Returns the events of the relay's log, and the reasons for an early commit. */
export function findLoggedIds(): readonly string[] {
  const relay = globSync('packages/runtime/src/{brokers,dispatch/engine,dispatch/relay}/**/*.ts').map((file) =>
    readFileSync(file, 'utf8'),
  );
  const calls = relay.join('\n').match(/\blog\([^{)]*\{/g) ?? [];
  const reports = readFileSync('packages/runtime/src/telemetry/scope-reports.ts', 'utf8');
  const reasons = reports.match(/const (?:early|planned)Reasons = \{[^]*?\} as const/g)?.join('\n') ?? '';
  return [
    ...calls.flatMap((call) => call.match(/(?<=[ (]')(?!info|warn|error)[a-z-]+(?=')/g) ?? []),
    ...(reasons.match(/(?<=^ {2}'?)[\w-]+(?='?:)/gm) ?? []),
  ];
}
