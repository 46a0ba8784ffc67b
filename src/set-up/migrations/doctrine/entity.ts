import { indexColumns, type NewTable } from '../../../sql/create.js';
import { indexName, type TableRole } from '../../../sql/tables.js';
import { entityName } from '../entity-name.js';
import { currentTimestampClass, optionsOf, type DoctrineColumn } from './columns.js';
import { quoted } from './php.js';
import { mappedName, mappedSchema } from './statements.js';

const purpose: Readonly<Record<TableRole, string>> = {
  outbox: 'An event that waits to be sent, or was sent.',
  inbox: 'A message that a consumer has processed.',
};

export interface EntityInput {
  readonly table: NewTable;
  readonly columns: readonly DoctrineColumn[];
  readonly kind: 'attributes' | 'annotations' | 'xml';
  readonly namespace: string;
  /** Class of ids to import; null: a text. */
  readonly uuidClass: string | null;
  readonly isUnderscored: boolean;
  readonly tableOptions: Readonly<Record<string, string>> | null;
  /** Whether the default of a time is a `CurrentTimestamp` instead of a string. */
  readonly hasDefaultExpressions: boolean;
}

export interface EntityStyle {
  /** Up to `namespace`. */
  readonly opening: string;
  readonly indent: string;
  /** Whether properties have types: PHP 7.4. */
  readonly isTyped: boolean;
}

/** Text of the class. It maps just what the migration made, so that the next diff finds nothing to do. */
export function entityText(input: EntityInput, { opening, indent, isTyped }: EntityStyle): string {
  const { table, columns, kind, uuidClass } = input;
  const imports = [
    ...(kind === 'attributes' && input.hasDefaultExpressions ? [currentTimestampClass] : []),
    ...(kind === 'xml' ? [] : ['Doctrine\\ORM\\Mapping as ORM']),
    ...(uuidClass === null ? [] : [uuidClass]),
  ];
  const members = [...columns.map((column) => property(column, input, isTyped)), constructor(columns, isTyped)];
  return [
    `${opening}namespace ${input.namespace};`,
    '',
    ...imports.map((each) => `use ${each};`),
    ...(imports.length > 0 ? [''] : []),
    ...classHead(input),
    `class ${entityName(table)}`,
    '{',
    members
      .map((lines) =>
        lines
          .map((line) =>
            line === '' ? '' : line.replace(/^(?: {4})*/, (spaces) => indent.repeat(spaces.length / 4 + 1)),
          )
          .join('\n'),
      )
      .join('\n\n'),
    '}',
    '',
  ].join('\n');
}

function classHead({ table: { spec, options }, kind, tableOptions }: EntityInput): readonly string[] {
  const index = indexName(spec, options.name);
  const keys = indexColumns(spec, options);
  const [name, schema] = [mappedName(options.name), mappedSchema(options.schema)];
  const words = `${purpose[spec.role]} Index and key are declared because a diff drops what is not.`;
  if (kind === 'xml') return ['/**', ` * ${purpose[spec.role]}`, ' */'];
  if (kind === 'attributes') {
    const extra = tableOptions === null ? '' : `, options: ${attributed(tableOptions)}`;
    return [
      '/**',
      ` * ${words}`,
      ' */',
      '#[ORM\\Entity]',
      `#[ORM\\Table(name: ${quoted(name)}${schema === null ? '' : `, schema: ${quoted(schema)}`}${extra})]`,
      ...(index === null
        ? []
        : [`#[ORM\\Index(name: ${quoted(mappedName(index))}, columns: [${keys.map(quoted).join(', ')}])]`]),
    ];
  }
  const extra = tableOptions === null ? '' : `, options=${annotated(tableOptions)}`;
  const indexes =
    index === null
      ? ''
      : `, indexes={@ORM\\Index(name="${mappedName(index)}", columns={${keys.map((key) => `"${key}"`).join(', ')}})}`;
  return [
    '/**',
    ` * ${words}`,
    ' *',
    ' * @ORM\\Entity',
    ` * @ORM\\Table(name="${name}"${schema === null ? '' : `, schema="${schema}"`}${indexes}${extra})`,
    ' */',
  ];
}

/** Types that Doctrine takes from the property's own. */
const inferred: readonly string[] = ['string', 'integer', 'datetime_immutable'];

function property(column: DoctrineColumn, input: EntityInput, hasTypes: boolean): readonly string[] {
  const { kind, isUnderscored, hasDefaultExpressions } = input;
  const { name, property: own, type, isKey, isNullable, default: fallback } = column;
  const options = optionsOf(column);
  // Before version 4, DBAL reads a binary column as a stream.
  const isTyped = hasTypes && type.name !== 'binary';
  const settings: readonly (readonly [
    string,
    string | number | boolean | Readonly<Record<string, string | number | boolean>>,
  ])[] = [
    ...(name === (isUnderscored ? own.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`) : own)
      ? []
      : [['name', name] as const]),
    ...(kind === 'attributes' && inferred.includes(type.name) ? [] : [['type', type.name] as const]),
    ...(type.length === null ? [] : [['length', type.length] as const]),
    ...(isNullable ? [['nullable', true] as const] : []),
    ...(Object.keys(options).length === 0 ? [] : [['options', options] as const]),
  ];
  const documented =
    type.php === 'array'
      ? `array<string, mixed>${isNullable ? '|null' : ''}`
      : isTyped
        ? null
        : `${type.name === 'binary' ? 'resource|' : ''}${type.php}${isNullable ? '|null' : ''}`;
  const start =
    typeof fallback === 'number'
      ? ` = ${fallback}`
      : fallback !== null && fallback !== 'CURRENT_TIMESTAMP'
        ? ` = ${quoted(fallback)}`
        : isNullable && isTyped
          ? ' = null'
          : '';
  const declaration = `public ${isTyped ? `${isNullable ? '?' : ''}${type.php} ` : ''}$${own}${start};`;
  if (kind === 'annotations') {
    const text = settings.map(([key, value]) => `${key}=${annotated(value)}`).join(', ');
    return [
      '/**',
      ...(documented === null ? [] : [` * @var ${documented}`, ' *']),
      ...(isKey ? [' * @ORM\\Id'] : []),
      ` * @ORM\\Column(${text})`,
      ' */',
      declaration,
    ];
  }
  const text = settings.map(([key, value]) => `${key}: ${attributed(value, hasDefaultExpressions)}`).join(', ');
  const mapped =
    kind === 'xml' ? [] : [...(isKey ? ['#[ORM\\Id]'] : []), `#[ORM\\Column${text === '' ? '' : `(${text})`}]`];
  return [...(documented === null ? [] : [`/** @var ${documented} */`]), ...mapped, declaration];
}

function attributed(
  value: string | number | boolean | Readonly<Record<string, string | number | boolean>>,
  hasDefaultExpressions = false,
): string {
  if (hasDefaultExpressions && value === 'CURRENT_TIMESTAMP') return 'new CurrentTimestamp()';
  if (typeof value === 'string') return quoted(value);
  return typeof value === 'object'
    ? `[${Object.entries(value)
        .map(([key, item]) => `${quoted(key)} => ${attributed(item, hasDefaultExpressions)}`)
        .join(', ')}]`
    : String(value);
}

function annotated(value: string | number | boolean | Readonly<Record<string, string | number | boolean>>): string {
  if (typeof value === 'string') return `"${value}"`;
  return typeof value === 'object'
    ? `{${Object.entries(value)
        .map(([key, item]) => `"${key}": ${annotated(item)}`)
        .join(', ')}}`
    : String(value);
}

/** What has no default has to be given; times that the database would set are PHP's, as Doctrine names every column when it inserts. */
function constructor(columns: readonly DoctrineColumn[], isTyped: boolean): readonly string[] {
  const given = columns.filter(({ isNullable, default: fallback }) => !isNullable && fallback === null);
  const times = columns.filter(({ default: fallback }) => fallback === 'CURRENT_TIMESTAMP');
  const parameters = given.map(
    ({ property: own, type }) => `${isTyped || type.php !== 'array' ? `${type.php} ` : 'array '}$${own}`,
  );
  const head = `public function __construct(${parameters.join(', ')})`;
  return [
    ...given
      .filter(({ type }) => type.php === 'array')
      .flatMap(({ property: own }) => [`/** @param array<string, mixed> $${own} */`]),
    ...(`    ${head}`.length <= 120
      ? [head, '{']
      : ['public function __construct(', ...`    ${parameters.join(',\n    ')}`.split('\n'), ') {']),
    ...given.map(({ property: own }) => `    $this->${own} = $${own};`),
    ...(times.length === 0
      ? []
      : [`    ${times.map(({ property: own }) => `$this->${own} = `).join('')}new \\DateTimeImmutable();`]),
    '}',
  ];
}
