/** Tells which of Prisma's rows hold a `Decimal`. That is an instance of a class, so a stored call cannot take them. */
import { ts } from '../../../core/typescript.js';
import { findIn } from '../../../editing/ast.js';
import type { Code } from '../shared/code/code.js';
import { oncePerService } from '../shared/code/sources.js';
import { readPrismaModels } from '../shared/rules/model-fields.js';

/** `models` are in lower case. `fields` are the decimals, and the relations to models that have one. */
const readDecimals = oncePerService((code, _: null) => {
  const all = readPrismaModels(code, null).flatMap(({ name: model, body }) =>
    [...body.matchAll(/^[ \t]*(\w+)[ \t]+(\w+)/gm)].map(([, name = '', type = '']) => ({ model, name, type })),
  );
  const models = all.filter(({ type }) => type === 'Decimal').map(({ model }) => model);
  const fields = all.filter(({ type }) => type === 'Decimal' || models.includes(type)).map(({ name }) => name);
  return { models: new Set(models.map((each) => each.toLowerCase())), fields: new Set(fields) };
});

export function isDecimalModel(code: Code, name: string): boolean {
  return readDecimals(code, null).models.has(name.toLowerCase());
}

export function isDecimalField(code: Code, name: string): boolean {
  return readDecimals(code, null).fields.has(name);
}

export function returnsDecimal(code: Code, { expression, arguments: [options] }: ts.CallExpression): boolean {
  const properties = options !== undefined && ts.isObjectLiteralExpression(options) ? [...options.properties] : [];
  const choice = properties.find(({ name }) => /^(?:select|include)$/.test(name?.getText() ?? ''));
  const isChosen = (node: ts.Node): boolean => ts.isIdentifier(node) && isDecimalField(code, node.text);
  if (choice !== undefined && findIn(choice, isChosen) !== undefined) return true;
  const names = expression
    .getText()
    .split(/\s*\.\s*/)
    .slice(-2);
  if (isDecimalField(code, names.at(-1) ?? '')) return true;
  return choice?.name?.getText() !== 'select' && isDecimalModel(code, names[0] ?? '');
}
