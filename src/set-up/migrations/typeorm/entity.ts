import { indexColumns, indexPredicate, type NewTable } from '../../../sql/create.js';
import { indexName, keyName, type ColumnSpec, type Dialect, type TableRole } from '../../../sql/tables.js';
import { parseType } from '../column-type.js';
import { purpose } from '../purpose.js';
import { entityName } from '../entity-name.js';

/** How an entity is written here. */
export interface EntityStyle {
  /** A class in TypeScript; in JavaScript, which has no decorators, an EntitySchema. */
  readonly language: 'ts' | 'esm' | 'cjs';
  /** TypeORM names keys since 0.3. */
  readonly namesKeys: boolean;
}

/** Text of the entity, in single quotes. It says what the migration made, so that TypeORM's own diff finds nothing to do. */
export function entityText(table: NewTable, style: EntityStyle): string {
  return (style.language === 'ts' ? classLines(table, style) : schemaLines(table, style)).join('\n');
}

function comment(role: TableRole): string[] {
  return [
    '/**',
    ` * ${purpose[role]}.`,
    ' * If TypeORM loads this, `migration:generate` keeps table, key and index.',
    ' * Rows are written by SQL, never through this entity.',
    ' */',
  ];
}

function classLines(table: NewTable, style: EntityStyle): string[] {
  const { spec, options } = table;
  const index = indexOf(table);
  const columns = spec.columns.map((column) => {
    const isPrimary = spec.primaryKey.columns.includes(column.name);
    return [
      `  @${isPrimary ? 'PrimaryColumn' : 'Column'}({ ${columnOptions(table, column, style).join(', ')} })`,
      `  ${column.property}!: ${propertyType(column, options.dialect)}${column.nullable ? ' | null' : ''};`,
    ].join('\n');
  });
  return [
    `import { ${['Column', 'Entity', ...(index === null ? [] : ['Index']), 'PrimaryColumn'].join(', ')} } from 'typeorm';`,
    '',
    ...comment(spec.role),
    `@Entity({ name: '${options.name}'${place(table)} })`,
    ...(index === null
      ? []
      : [`@Index('${index.name}', ${index.columns}${index.where === null ? '' : `, { ${index.where} }`})`]),
    `export class ${entityName(table)} {`,
    columns.join('\n\n'),
    '}',
    '',
  ];
}

function schemaLines(table: NewTable, style: EntityStyle): string[] {
  const { spec, options } = table;
  const className = entityName(table);
  const index = indexOf(table);
  const columns = spec.columns.map(
    (column) =>
      `    ${column.property}: { ${[...columnOptions(table, column, style), ...(spec.primaryKey.columns.includes(column.name) ? ['primary: true'] : [])].join(', ')} },`,
  );
  return [
    style.language === 'esm'
      ? "import { EntitySchema } from 'typeorm';"
      : "const { EntitySchema } = require('typeorm');",
    '',
    ...comment(spec.role),
    `${style.language === 'esm' ? `export const ${className}` : 'module.exports'} = new EntitySchema({`,
    `  name: '${className}',`,
    `  tableName: '${options.name}'${place(table)},`,
    '  columns: {',
    ...columns,
    '  },',
    ...(index === null
      ? []
      : [
          `  indices: [{ name: '${index.name}', columns: ${index.columns}${index.where === null ? '' : `, ${index.where}`} }],`,
        ]),
    '});',
    '',
  ];
}

/** MySQL calls a schema a database, and so does TypeORM there. */
function place({ options: { schema, dialect } }: NewTable): string {
  return schema === null ? '' : `, ${dialect === 'postgresql' ? 'schema' : 'database'}: '${schema}'`;
}

function indexOf({
  spec,
  options,
}: NewTable): { readonly name: string; readonly columns: string; readonly where: string | null } | null {
  const properties = new Map(spec.columns.map(({ name, property }) => [name, property]));
  const name = indexName(spec, options.name);
  const predicate = indexPredicate(spec, options);
  const columns = indexColumns(spec, options).map((column) => `'${properties.get(column) ?? column}'`);
  return name === null
    ? null
    : {
        name,
        columns: `[${columns.join(', ')}]`,
        where: predicate === null ? null : `where: ${JSON.stringify(predicate)}`,
      };
}

function columnOptions(
  { spec, options: { name, dialect } }: NewTable,
  column: ColumnSpec,
  { namesKeys }: EntityStyle,
): string[] {
  return [
    ...(column.name === column.property ? [] : [`name: '${column.name}'`]),
    typeOptions(column, dialect),
    ...(namesKeys && spec.primaryKey.columns.includes(column.name) && dialect === 'postgresql'
      ? [`primaryKeyConstraintName: '${keyName(spec, name)}'`]
      : []),
    ...(column.nullable ? ['nullable: true'] : []),
    ...(column.default === null ? [] : [`default: ${defaultText(column.default[dialect])}`]),
  ];
}

/** What TypeORM calls the types that it has other names for. */
const typeNames: Readonly<Record<string, string>> = {
  'character varying': 'varchar',
  'timestamp with time zone': 'timestamptz',
};

function typeOptions({ type }: ColumnSpec, dialect: Dialect): string {
  const { name, size, charset, collation } = parseType(type[dialect]);
  const typeName = name === 'integer' && dialect === 'postgresql' ? 'int' : (typeNames[name] ?? name);
  return [
    `type: '${typeName}'`,
    ...(size === null ? [] : [`${name === 'datetime' ? 'precision' : 'length'}: ${size}`]),
    ...(charset === null ? [] : [`charset: '${charset}', collation: '${collation ?? ''}'`]),
  ].join(', ');
}

function propertyType({ type }: ColumnSpec, dialect: Dialect): string {
  const { name } = parseType(type[dialect]);
  if (/^(?:(?:var)?binary|blob)$/.test(name)) return 'Buffer';
  if (/^jsonb?$/.test(name)) return 'object';
  if (/^(?:timestamp|datetime)/.test(name)) return 'Date';
  return /^int/.test(name) ? 'number' : 'string';
}

/** A literal as it stands, any other expression as a function: that is how TypeORM tells them apart. It puts brackets around, where they are needed. */
function defaultText(expression: string): string {
  if (/^(?:'[^']*'|\d+)$/.test(expression)) return expression;
  const bare = expression.replace(/^\((.*)\)$/, '$1');
  return `() => ${bare.includes("'") ? JSON.stringify(bare) : `'${bare}'`}`;
}
