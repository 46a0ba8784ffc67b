import { lineIn } from '../../core/place.js';
import { indexOf, type Index } from '../changes.js';
import { predicateOf } from '../sql/definitions.js';
import { columnsBy, keysBy, type Declared, type Properties } from './declared.js';

type Model = Declared & { readonly model: string };

/** The models of a schema file of Prisma: `model Outbox { … @@map("outbox") }`. */
export function prismaModels(file: string, source: string): Model[] {
  const text = source.replace(/\/\/[^\n]*/g, (comment) => ' '.repeat(comment.length));
  return [...text.matchAll(/^\s*model\s+(\w+)\s*\{([^]*?)^\s*\}/gm)].map((match): Model => {
    const [whole, name = '', body = ''] = match;
    const fields = [...body.matchAll(/^[ \t]*(\w+)[ \t]+\w[\w[\]?]*([^\n]*)$/gm)].map(([, field = '', rest = '']) => ({
      field,
      column: /@map\(\s*(?:name:\s*)?"([^"]+)"/.exec(rest)?.[1] ?? field,
      isId: /(?<!@)@id\b/.test(rest),
      isGenerated: /@default\(|@db\.Uuid\b/.test(rest),
      isUnique: /(?<!@)@unique\b/.test(rest),
    }));
    const properties: Properties = new Map(fields.map(({ field, column }) => [field, column]));
    const single = fields
      .filter(({ isId, isUnique }) => isId || isUnique)
      .map(({ field, isId }) => indexOf(null, keysBy(properties, [field]), { isUnique: true, isPrimary: isId }));
    return {
      table: {
        schema: /@@schema\(\s*"([^"]+)"/.exec(body)?.[1] ?? null,
        name: /@@map\(\s*(?:name:\s*)?"([^"]+)"/.exec(body)?.[1] ?? name,
      },
      model: name,
      properties,
      hasGeneratedKey: fields.some(({ isId, isGenerated }) => isId && isGenerated),
      hasForeignKey: /\breferences:/.test(body),
      orm: 'Prisma',
      file,
      line: lineIn(text, match.index + whole.search(/\S/)),
      columns: columnsBy(properties),
      indexes: [...lists(body, properties), ...single],
    };
  });
}

/** `@@index([status, occurredAt(sort: Desc)], map: "relay", type: Hash)`. */
function lists(body: string, properties: Properties): Index[] {
  return [...body.matchAll(/@@(index|unique|id)\(\s*(?:fields:\s*)?\[([^\]]*)\]([^\n]*)/g)].map(
    ([, kind, list = '', rest = '']) => {
      const parts = list
        .split(/,(?![^(]*\))/)
        .map((part) => part.trim())
        .filter((part) => part !== '');
      const keys = keysBy(
        properties,
        parts.map((part) => part.replace(/\(.*$/, '')),
      ).map((key, at) =>
        /sort:\s*Desc/.test(parts[at] ?? '') ? { ...key, isDescending: true, nullsFirst: true } : key,
      );
      const where = /\bwhere:\s*raw\(\s*"((?:[^"\\]|\\.)*)"/.exec(rest)?.[1];
      return indexOf(/\b(?:map|name):\s*"([^"]+)"/.exec(rest)?.[1] ?? null, keys, {
        isUnique: kind !== 'index',
        isPrimary: kind === 'id',
        method: (/\btype:\s*(\w+)/.exec(rest)?.[1] ?? 'btree').toLowerCase(),
        predicate: where === undefined ? null : predicateOf(where),
      });
    },
  );
}
