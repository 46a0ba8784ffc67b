import { posix } from 'node:path';
import { ts } from '../../core/typescript.js';
import { AT_RUN_TIME } from '../../ir/modules.js';

const UNNAMED = '${}';

/** The module that `require` or `import()` is asked for, also by a path that begins with a folder: `__dirname + '/bus'`, `path.join(ROOT, 'bus')`. Null: it can't be told. */
export function specifierOf(node: ts.Expression | undefined): string | null {
  if (node === undefined) return null;
  if (ts.isStringLiteralLike(node)) return node.text;
  const text = pathOf(node);
  if (text === null) return null;
  const beginning = /^\$\{\w*\}/.exec(text)?.[0] ?? '';
  const path = posix.normalize(text.slice(beginning.length).replace(/^\/+/, ''));
  if (path.includes(AT_RUN_TIME) || !/\w/.test(path)) return null;
  if (text.startsWith('.')) return path.startsWith('.') ? path : `./${path}`;
  return `${beginning === '' ? UNNAMED : beginning}/${path.replace(/^(?:\.\.\/)+/, '')}`;
}

/** Text of a path, with `${}` for what isn't known, and `.` for the folder of the file. */
function pathOf(node: ts.Expression): string | null {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isIdentifier(node)) return node.text === '__dirname' ? '.' : `\${${node.text}}`;
  if (ts.isPropertyAccessExpression(node))
    return ts.isMetaProperty(node.expression) && node.name.text === 'dirname' ? '.' : `\${${node.name.text}}`;
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken)
    return joined([node.left, node.right], '');
  if (ts.isTemplateExpression(node))
    return node.templateSpans.reduce(
      (text, { expression, literal }) => `${text}${pathOf(expression) ?? UNNAMED}${literal.text}`,
      node.head.text,
    );
  if (!ts.isCallExpression(node)) return null;
  const { expression: callee } = node;
  const name = ts.isPropertyAccessExpression(callee) ? callee.name.text : ts.isIdentifier(callee) ? callee.text : '';
  if (name === 'cwd') return UNNAMED;
  return name === 'join' || name === 'resolve' ? joined(node.arguments, '/') : null;
}

function joined(parts: readonly ts.Expression[], by: string): string | null {
  const texts = parts.map(pathOf);
  return texts.includes(null) ? null : texts.join(by);
}
