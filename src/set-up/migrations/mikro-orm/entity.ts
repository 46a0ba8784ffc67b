import { indexColumns, type NewTable } from '../../../sql/create.js';
import { indexName, type TableSpec } from '../../../sql/tables.js';
import type { ScriptStyle } from '../script.js';
import { entityName } from '../entity-name.js';
import { ormColumn, type OrmColumn, type OrmVersion } from './columns.js';

/** How a project declares its entities. */
export interface EntityForm {
  readonly kind: 'decorators' | 'schema' | 'define';
  /** Where the decorators or functions come from. */
  readonly module: string;
}

const purpose: Readonly<Record<TableSpec['role'], string>> = {
  outbox: 'An event that waits to be sent, or was sent',
  inbox: 'A message that a consumer has processed',
};

/** Text of the entity. It says what the migration made, so that MikroORM's own diff finds nothing to do. */
export function entityText(
  table: NewTable,
  form: EntityForm,
  { style, version }: { readonly style: ScriptStyle; readonly version: OrmVersion },
): string {
  const { spec, options } = table;
  const { quote, end, indent, isEsm, isTypeScript } = style;
  const columns = spec.columns.map((column) => ormColumn(table, column, version));
  const index = indexName(spec, options.name);
  const properties = indexColumns(spec, options)
    .map((name) => quote(spec.columns.find((column) => column.name === name)?.property ?? name))
    .join(', ');
  const indexText = index === null ? null : `{ name: ${quote(index)}, properties: [${properties}] }`;
  const place = `tableName: ${quote(options.name)}${options.schema === null ? '' : `, schema: ${quote(options.schema)}`}`;
  const name = entityName({ spec, options });
  const comment = [
    '/**',
    ` * ${purpose[spec.role]}.`,
    " * Declared so that MikroORM's diff leaves table, key and index alone.",
    ' * Rows are written by SQL, never through this entity.',
    ' */',
  ];
  const names =
    form.kind === 'decorators'
      ? ['Entity', ...(indexText === null ? [] : ['Index']), 'PrimaryKey', 'Property']
      : [form.kind === 'define' ? 'defineEntity' : 'EntitySchema'];
  const head = isEsm
    ? `import { ${names.join(', ')} } from ${quote(form.module)}${end}`
    : `const { ${names.join(', ')} } = require(${quote(form.module)})${end}`;
  const isTyped = isTypeScript && form.kind === 'schema';
  const body =
    form.kind === 'decorators'
      ? [
          `@Entity({ ${place} })`,
          ...(indexText === null ? [] : [`@Index(${indexText})`]),
          `export class ${name} {`,
          columns.map((column) => decorated(column, style)).join('\n\n'),
          '}',
        ]
      : [
          ...(isTyped
            ? [
                `export interface ${name} {`,
                ...columns.map((column) => `${indent}${column.property}: ${languageType(column)}${end}`),
                '}',
                '',
              ]
            : []),
          `${isEsm ? 'export ' : ''}const ${name} = ${form.kind === 'define' ? 'defineEntity' : `new EntitySchema${isTyped ? `<${name}>` : ''}`}({`,
          `${indent}name: ${quote(name)},`,
          `${indent}${place},`,
          ...(indexText === null ? [] : [`${indent}indexes: [${indexText}],`]),
          `${indent}properties: ${form.kind === 'define' ? '(p) => ({' : '{'}`,
          ...columns.map(
            (column) =>
              `${indent}${indent}${column.property}: ${form.kind === 'define' ? chained(column, quote) : `{ ${optionsText(column, quote)} }`},`,
          ),
          `${indent}${form.kind === 'define' ? '})' : '}'},`,
          `})${end}`,
        ];
  return [head, '', ...comment, ...body, ...(isEsm ? [] : ['', `module.exports = { ${name} }${end}`]), ''].join('\n');
}

function decorated(column: OrmColumn, { indent, quote, end }: ScriptStyle): string {
  const isPrimary = column.options.some(([name]) => name === 'primary');
  const options = optionsText({ ...column, options: column.options.filter(([name]) => name !== 'primary') }, quote);
  return `${indent}@${isPrimary ? 'PrimaryKey' : 'Property'}({ ${options} })\n${indent}${column.property}!: ${languageType(column)}${end}`;
}

function languageType({ language, options }: OrmColumn): string {
  return `${language}${options.some(([name]) => name === 'nullable') ? ' | null' : ''}`;
}

type Quote = ScriptStyle['quote'];

/** Types are said in words: no provider of metadata has to find them out. */
function optionsText({ type, options }: OrmColumn, quote: Quote): string {
  return [`type: ${quote(type)}`, ...options.map(([name, value]) => `${name}: ${valueText(value, quote)}`)].join(', ');
}

function chained({ type, options }: OrmColumn, quote: Quote): string {
  return `p.${type}()${options.map(([name, value]) => `.${name}(${value === true ? '' : Array.isArray(value) ? value.map((each) => valueText(each, quote)).join(', ') : valueText(value, quote)})`).join('')}`;
}

function valueText(value: OrmColumn['options'][number][1], quote: Quote): string {
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (typeof value !== 'string') return `[${value.map((each) => valueText(each, quote)).join(', ')}]`;
  return value.includes("'") ? `"${value}"` : quote(value);
}
