/** Reads what a query's source shows of its SQL, as far as that decides whether it can follow a held write. */
import { oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { nodesBelow } from '../../../../editing/ast.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import type { QueryStep } from '../code/steps.js';
import { follow, propertyOf } from '../values/constants.js';

/** The methods whose first argument is SQL, or a part of it. */
const TAKES_SQL =
  /query|raw|exec|unsafe|literal|^(?:none|one|many|any|result|multi)|^(?:and|or|add)?(?:where|having|select|orderBy)$/i;

/** The words before a parenthesis that leave a SELECT a read for the runtime. A test keeps the two lists the same. */
export const READING_WORDS = (
  'select from where join on using and or not in as by exists any all some values distinct union case when then else ' +
  'having over filter group lateral between i?like limit offset array row cast count sum avg min max coalesce nullif ' +
  'ifnull if greatest least lower upper length concat trim round abs now extract date(?:_trunc)? unnest ' +
  '(?:array|string|jsonb?|bool)_\\w+ (?:row_)?to_jsonb? row_number version current_(?:setting|database|schemas?) database ' +
  'set_config (?:var)?char numeric decimal to_(?:char|date|timestamp|number|tsvector|tsquery) ' +
  'date_(?:format|add|sub|part) datediff timestampdiff (?:from_)?unix_?time(?:stamp)? utc_timestamp curdate year month ' +
  'day age (?:group_)?concat(?:_ws)? substr(?:ing)? replace left right floor ceil(?:ing)? convert (?:un)?hex ' +
  'bin_to_uuid uuid_to_bin last_insert_id found_rows row_count currval lastval (?:dense_)?rank lag lead st_\\w+'
).split(' ');

const ONLY_READS = new RegExp(`^(?:${READING_WORDS.join('|')})$`);

/** Returns the SQL in a query's calls, in lower case and without comments, strings, quoted names and substitutions. */
export const listSqlParts = oncePerPair((code: Code, { node: query, frame }: QueryStep): readonly string[] => {
  const parts: string[] = [];
  for (const node of [query, ...nodesBelow(query)]) {
    if (ts.isTaggedTemplateExpression(node)) parts.push(textOf(node.template));
    if (!ts.isCallExpression(node)) continue;
    const [first] = node.arguments;
    const method = methodOf(node);
    if (/\.fn\.now$/.test(node.expression.getText())) parts.push('now()');
    if (first === undefined || !(TAKES_SQL.test(method) || method === 'fn')) continue;
    const given = { node: first, frame };
    const { node: value } = follow(code, propertyOf(code, given, 'text') ?? propertyOf(code, given, 'sql') ?? given);
    parts.push(method === 'fn' ? `${textOf(value)}()` : textOf(value));
  }
  return parts.map((part) => part.replace(/--[^\n]*|\/\*[^]*?\*\/|'[^']*'|"[^"]*"|`[^`]*`/g, ' ? ').toLowerCase());
});

function textOf(node: ts.Node): string {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isTaggedTemplateExpression(node)) return textOf(node.template);
  if (ts.isBinaryExpression(node)) return `${textOf(node.left)}${textOf(node.right)}`;
  if (!ts.isTemplateExpression(node)) return ' ? ';
  return [node.head, ...node.templateSpans.map(({ literal }) => literal)].map(({ text }) => text).join(' ? ');
}

/** Returns a function in some SQL that the runtime does not know, and so takes for one that may write. */
export function findUnknownFunction(parts: readonly string[]): string | undefined {
  return parts.flatMap((part) => part.match(/\w+(?=\s*\()/g) ?? []).find((name) => !ONLY_READS.test(name));
}
