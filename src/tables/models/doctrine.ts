import { lineIn } from '../../core/place.js';
import { indexOf, type Index } from '../changes.js';
import { columnsBy, keysBy, snake, type Declared, type Properties } from './declared.js';

const attribute = (text: string, name: string): string | undefined =>
  new RegExp(String.raw`\b${name}\s*=\s*"([^"]*)"`).exec(text)?.[1];
const listOf = (text: string | undefined): string[] =>
  (text ?? '')
    .split(',')
    .map((name) => name.replace(/["\s]/g, ''))
    .filter((name) => name !== '');

/** Mappings in XML: `<entity name="App\Outbox" table="outbox">`. */
export function doctrineXml(file: string, text: string): Declared[] {
  return [...text.matchAll(/<entity\b([^>]*)>([^]*?)<\/entity>/g)].map((match): Declared => {
    const [, head = '', body = ''] = match;
    const tags = (name: string): string[] =>
      [...body.matchAll(new RegExp(String.raw`<${name}\b([^>]*)>`, 'g'))].map(([, attributes = '']) => attributes);
    const properties: Properties = new Map(
      [...tags('id'), ...tags('field')].map((tag) => [
        attribute(tag, 'name') ?? '',
        attribute(tag, 'column') ?? snake(attribute(tag, 'name') ?? ''),
      ]),
    );
    const indexes = (name: string, isUnique: boolean): Index[] =>
      tags(name).map((tag) =>
        indexOf(
          attribute(tag, 'name') ?? null,
          keysBy(properties, listOf(attribute(tag, 'columns') ?? attribute(tag, 'fields'))),
          { isUnique },
        ),
      );
    const unique = tags('field')
      .filter((tag) => attribute(tag, 'unique') === 'true')
      .map((tag) => indexOf(null, keysBy(properties, [attribute(tag, 'name') ?? '']), { isUnique: true }));
    return {
      table: {
        schema: attribute(head, 'schema') ?? null,
        name: attribute(head, 'table') ?? snake((attribute(head, 'name') ?? '').split('\\').at(-1) ?? ''),
      },
      orm: 'Doctrine',
      file,
      line: lineIn(text, match.index),
      properties,
      columns: columnsBy(properties),
      indexes: [
        ...keyOf(
          properties,
          tags('id').map((tag) => attribute(tag, 'name') ?? ''),
        ),
        ...indexes('index', false),
        ...indexes('unique-constraint', true),
        ...unique,
      ],
    };
  });
}

function keyOf(properties: Properties, names: readonly string[]): Index[] {
  return names.length === 0 ? [] : [indexOf(null, keysBy(properties, names), { isUnique: true, isPrimary: true })];
}

const UNIQUE = /\bunique\s*=\s*true\b/i;

/** Mappings in comments: `@ORM\Table(name="outbox", indexes={@ORM\Index(columns={"status", "occurred_at"})})`. */
export function doctrineAnnotations(file: string, text: string): Declared[] {
  return [
    ...text.matchAll(
      /\/\*\*((?:(?!\*\/)[^])*?@(?:ORM\\)?(?:Entity|Table)\b(?:(?!\*\/)[^])*)\*\/\s*(?:(?:final|abstract|readonly)\s+)*class\s+(\w+)([^]*?)(?=\n\}|$)/g,
    ),
  ].map((match): Declared => {
    const [whole, head = '', name = '', body = ''] = match;
    const fields = [...body.matchAll(/\/\*\*((?:(?!\*\/)[^])*)\*\/[^$;{]*\$(\w+)/g)]
      .filter(([, comment = '']) => /@(?:ORM\\)?(?:Column|Id)\b/.test(comment) || UNIQUE.test(comment))
      .map(([, comment = '', property = '']) => ({ comment, property }));
    const properties: Properties = new Map(
      fields.map(({ comment, property }) => [
        property,
        attribute(/@(?:ORM\\)?Column\(([^)]*)/.exec(comment)?.[1] ?? '', 'name') ?? snake(property),
      ]),
    );
    const marks = [...head.matchAll(/@(?:ORM\\)?(Index|UniqueConstraint)\(((?:[^(){}]|\{[^{}]*\})*)\)/g)].map(
      ([, kind, inner = '']) =>
        indexOf(
          attribute(inner, 'name') ?? null,
          keysBy(properties, listOf(/\b(?:columns|fields)\s*=\s*\{([^}]*)\}/.exec(inner)?.[1])),
          { isUnique: kind !== 'Index' },
        ),
    );
    const table = /@(?:ORM\\)?Table\(([^]*)/.exec(head)?.[1]?.replace(/@(?:ORM\\)?\w+\([^)]*\)/g, '') ?? '';
    return {
      table: { schema: attribute(table, 'schema') ?? null, name: attribute(table, 'name') ?? snake(name) },
      orm: 'Doctrine',
      file,
      line: lineIn(text, match.index + whole.indexOf(`class ${name}`)),
      properties,
      columns: columnsBy(properties),
      indexes: [
        ...keyOf(
          properties,
          fields.filter(({ comment }) => /@(?:ORM\\)?Id\b/.test(comment)).map(({ property }) => property),
        ),
        ...marks,
        ...fields
          .filter(({ comment }) => UNIQUE.test(comment))
          .map(({ property }) => indexOf(null, keysBy(properties, [property]), { isUnique: true })),
      ],
    };
  });
}
