import { indexColumns } from '../../../sql/create.js';
import { indexName } from '../../../sql/tables.js';
import { entityName } from '../entity-name.js';
import { currentTimestampClass, optionsOf, type DoctrineColumn } from './columns.js';
import { type EntityInput } from './entity.js';
import { mappedName, mappedSchema } from './statements.js';

const usual =
  '<doctrine-mapping xmlns="http://doctrine-project.org/schemas/orm/doctrine-mapping"\n                  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"\n                  xsi:schemaLocation="http://doctrine-project.org/schemas/orm/doctrine-mapping https://www.doctrine-project.org/schemas/orm/doctrine-mapping.xsd">';

/** The mapping of an entity as XML; its root element is that of a file beside it. */
export function xmlText(
  { table: { spec, options }, columns, namespace, tableOptions, hasDefaultExpressions }: EntityInput,
  beside: string | null,
): string {
  const root = /<doctrine-mapping[^>]*>/.exec(beside ?? '')?.[0] ?? usual;
  const indent = /^([ \t]+)<entity\b/m.exec(beside ?? '')?.[1] ?? '    ';
  const index = indexName(spec, options.name);
  const mapped = mappedSchema(options.schema);
  const schema = mapped === null ? '' : ` schema="${mapped}"`;
  const lines = [
    `<entity name="${namespace}\\${entityName({ spec, options })}" table="${mappedName(options.name)}"${schema}>`,
    ...(index === null
      ? []
      : [
          ' <indexes>',
          `  <index name="${mappedName(index)}" columns="${indexColumns(spec, options).join(',')}"/>`,
          ' </indexes>',
        ]),
    ...(tableOptions === null
      ? []
      : [
          ' <options>',
          ...Object.entries(tableOptions).map(([key, value]) => `  <option name="${key}">${value}</option>`),
          ' </options>',
        ]),
    ...columns
      .toSorted((a, b) => Number(b.isKey) - Number(a.isKey))
      .flatMap((column) => element(column, hasDefaultExpressions)),
    '</entity>',
  ];
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    root,
    ...lines.map((line) => line.replace(/^ */, (spaces) => indent.repeat(spaces.length + 1))),
    '</doctrine-mapping>',
    '',
  ].join('\n');
}

function element(column: DoctrineColumn, hasDefaultExpressions: boolean): readonly string[] {
  const { name, property, type, isKey, isNullable } = column;
  const tag = isKey ? 'id' : 'field';
  const head = `<${tag} name="${property}" column="${name}" type="${type.name}"${type.length === null ? '' : ` length="${type.length}"`}${isNullable ? ' nullable="true"' : ''}`;
  const options = Object.entries(optionsOf(column));
  if (options.length === 0) return [` ${head}/>`];
  const content = (value: string | number | boolean): string =>
    hasDefaultExpressions && value === 'CURRENT_TIMESTAMP'
      ? `<object class="${currentTimestampClass}"/>`
      : String(value);
  return [
    ` ${head}>`,
    '  <options>',
    ...options.map(([key, value]) => `   <option name="${key}">${content(value)}</option>`),
    '  </options>',
    ` </${tag}>`,
  ];
}
