import type { DeclaredTable } from './shapes.js';
import { snake, tableName } from './statement.js';

/** Where a text is. */
interface Place {
  readonly file: string;
  /** Line of its first character. */
  readonly line: number;
}

const CREATE =
  /\bcreate\s+(?:unlogged\s+|temp(?:orary)?\s+)?table\s+(?:if\s+not\s+exists\s+)?((?:["`\w$[\]]+\.)*["`\w$[\]]+)\s*\(/gi;

/** Tables that SQL creates. */
export function tablesInSql(sql: string, { file, line }: Place): readonly DeclaredTable[] {
  return [...sql.matchAll(CREATE)].map((match): DeclaredTable => {
    const [head, name = ''] = match;
    const parts = partsOf(
      sql.slice(match.index + head.length).replace(/--[^\n]*/g, (comment) => ' '.repeat(comment.length)),
    );
    const constraint =
      /^\s*(?:constraint\s+\S+\s+)?(?:primary\s+key|unique(?:\s+(?:key|index))?(?:\s+\w+)?)\s*\(([^)]*)\)/i;
    const columns = parts
      .filter((part) => !/^\s*(?:constraint|primary|unique|foreign|check|key|index|exclude|like)\b/i.test(part))
      .map((part) => ({
        name: snake(part.trim().split(/\s+/)[0] ?? ''),
        isKey: /\bprimary\s+key\b|\bunique\b/i.test(part),
      }));
    const several = parts
      .flatMap((part) => constraint.exec(part)?.[1] ?? [])
      .map((list) => list.split(',').map((each) => snake(each.trim())));
    return {
      name: tableName(name),
      title: snake(name),
      aliases: [],
      file,
      line: line + sql.slice(0, match.index).split('\n').length - 1,
      columns: columns.map((column) => column.name),
      unique: [...columns.filter(({ isKey }) => isKey).map((column) => [column.name]), ...several],
      isClass: false,
    };
  });
}

/** What stands between commas, up to the bracket that closes the table. */
function partsOf(text: string): readonly string[] {
  const found = [''];
  let depth = 0;
  for (const character of text) {
    if (character === '(') depth += 1;
    if (character === ')' && depth-- === 0) break;
    if (character === ',' && depth === 0) found.push('');
    else found[found.length - 1] += character;
  }
  return found.filter((part) => part.trim() !== '');
}

/** Models of a Prisma schema: `model Outbox { … @@map("outbox") }`. */
export function modelsInPrisma(text: string, file: string): readonly DeclaredTable[] {
  return [...text.matchAll(/^model\s+(\w+)\s*\{([^]*?)^\}/gm)].map((match): DeclaredTable => {
    const [, title = '', body = ''] = match;
    const given = /@@map\(\s*(?:name:\s*)?"([^"]+)"/.exec(body)?.[1];
    const fields = [...body.matchAll(/^\s*(\w+)\s+\w[\w[\]?]*([^\n]*)$/gm)].map(([, name = '', rest = '']) => ({
      name: snake(name),
      isKey: /@id\b|@unique\b/.test(rest),
    }));
    const several = [...body.matchAll(/@@(?:id|unique)\(\s*(?:fields:\s*)?\[([^\]]*)\]/g)].map(([, list = '']) =>
      list.split(',').map((each) => snake(each.trim().replace(/\(.*$/, ''))),
    );
    return {
      name: tableName(given ?? title),
      title,
      aliases: [title],
      file,
      line: text.slice(0, match.index).split('\n').length,
      columns: fields.map(({ name }) => name),
      unique: [...fields.filter(({ isKey }) => isKey).map(({ name }) => [name]), ...several],
      isClass: false,
    };
  });
}
