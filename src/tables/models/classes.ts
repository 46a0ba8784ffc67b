import type { ClassFact, DecoratorFact } from '../../ir/facts.js';
import { sqlChanges } from '../builders/builder.js';
import { indexOf, type Index } from '../changes.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { evaluate } from '../script/evaluate.js';
import { call, type Module, type Runner } from '../script/run.js';
import { chainOf, type Value } from '../script/values.js';
import { columnsBy, isGenerated, keysBy, snake, type Declared, type Properties } from './declared.js';

/** A decorator or attribute with what it is given. */
interface Mark {
  readonly name: string;
  readonly args: readonly Value[];
}

const textOf = (value: Value | undefined): string | undefined => (value?.kind === 'text' ? value.text : undefined);
const inFields = (args: readonly Value[], ...names: readonly string[]): Value | undefined =>
  args.flatMap((arg) => (arg.kind === 'fields' ? names.flatMap((name) => arg.fields.get(name) ?? []) : []))[0];
const says = (args: readonly Value[], name: string): boolean => {
  const value = inFields(args, name);
  return value !== undefined && !(value.kind === 'plain' && value.value === false);
};

/** `synchronize: false`: the diff of TypeORM passes the whole table over. */
export function isLeftAlone(given: readonly Value[]): boolean {
  const value = inFields(given, 'synchronize');
  return value?.kind === 'plain' && value.value === false;
}

/** Classes with decorators (TypeORM, MikroORM, sequelize-typescript) or attributes (Doctrine) that map them to tables. */
export function entityClasses(runner: Runner, module: Module): Declared[] {
  const marksOf = (decorators: readonly DecoratorFact[]): Mark[] =>
    decorators.map(({ name, args }) => ({
      name: name.split('.').at(-1) ?? '',
      args: args.map((arg) => evaluate(runner, arg, { module, scope: module.scope })),
    }));
  return module.facts.classes.flatMap((fact) => {
    const marks = marksOf(fact.decorators);
    const entity = marks.find(({ name }) => name === 'Entity');
    const table = marks.find(({ name }) => name === 'Table');
    if (entity === undefined && table === undefined) return [];
    const given = [...(table?.args ?? []), ...(entity?.args ?? [])];
    const name = textOf(given[0]) ?? textOf(inFields(given, 'tableName', 'name')) ?? snake(fact.name ?? '');
    try {
      return [entityOf(runner, fact, { marksOf, marks, given, orm: ormOf(module), name, file: module.facts.file })];
    } catch (error) {
      if (error instanceof NotRead) return [];
      throw error;
    }
  });
}

function ormOf({ text }: Module): string {
  if (text.startsWith('<?php')) return 'Doctrine';
  return /mikro-orm/.test(text) ? 'MikroORM' : /sequelize-typescript/.test(text) ? 'Sequelize' : 'TypeORM';
}

interface Entity {
  readonly marksOf: (decorators: readonly DecoratorFact[]) => Mark[];
  readonly marks: readonly Mark[];
  readonly given: readonly Value[];
  readonly orm: string;
  readonly name: string;
  readonly file: string;
}

function entityOf(runner: Runner, fact: ClassFact, { marksOf, marks, given, orm, name, file }: Entity): Declared {
  const fields = fact.fields
    .filter(({ decorators }) => decorators.length > 0)
    .map((field) => ({ property: field.name, isSet: field.value !== null, marks: marksOf(field.decorators) }));
  const properties: Properties = new Map(
    fields.map((field) => [
      field.property,
      field.marks
        .map(({ args }) => textOf(inFields(args, 'fieldName', 'field', 'name')))
        .find((own) => own !== undefined) ?? snake(field.property),
    ]),
  );
  const primary = fields
    .filter((field) =>
      field.marks.some(
        (mark) =>
          /^(?:Primary|Id$|ObjectId)/.test(mark.name) || says(mark.args, 'primary') || says(mark.args, 'primaryKey'),
      ),
    )
    .map(({ property }) => property);
  const listed = ['indexes', 'indices', 'uniqueConstraints'].flatMap((key) => {
    const list = inFields(given, key);
    const items = list?.kind === 'list' ? list.items : [];
    return items.map((item): Mark =>
      item.kind === 'made' ? { name: item.name, args: item.args } : { name: 'Index', args: [item] },
    );
  });
  const all = [...marks, ...listed].filter((mark) => /^(?:Index|Unique|UniqueConstraint)$/.test(mark.name));
  return {
    table: { schema: textOf(inFields(given, 'schema')) ?? null, name },
    model: fact.name ?? name,
    isClass: true,
    hasGeneratedKey: fields
      .filter(({ property }) => primary.includes(property))
      .some((key) => key.isSet || key.marks.some((mark) => [mark.name, ...mark.args].some(isGenerated))),
    hasForeignKey: fields.some((field) => field.marks.some((mark) => /ToOne|ForeignKey/.test(mark.name))),
    orm,
    file,
    line: fact.line,
    properties,
    columns: columnsBy(properties),
    // An index or a table that TypeORM is told to leave alone was made by hand.
    isPartial: isLeftAlone(given) || all.some(({ args }) => inFields(args, 'synchronize') !== undefined),
    indexes: [
      ...(primary.length === 0
        ? []
        : [indexOf(null, keysBy(properties, primary), { isUnique: true, isPrimary: true })]),
      ...all.flatMap((mark) => classIndex(runner, mark, properties)),
      ...fieldIndexes(fields, properties),
    ],
  };
}

function classIndex(runner: Runner, { name, args }: Mark, properties: Properties): Index[] {
  const expression = inFields(args, 'expression');
  if (expression !== undefined)
    return sqlChanges(textOf(expression) ?? '', 'postgresql').flatMap((change) =>
      change.kind === 'add-index' ? [change.index] : [],
    );
  const list =
    args.find((arg) => arg.kind === 'list' || arg.kind === 'closure') ??
    inFields(args, 'properties', 'columns', 'fields');
  const names = namesIn(runner, list);
  if (names.length === 0) return [];
  const options = inFields(args, 'options');
  const where = textOf(inFields([...args, ...(options === undefined ? [] : [options])], 'where'));
  return [
    indexOf(textOf(args[0]) ?? textOf(inFields(args, 'name')) ?? null, keysBy(properties, names), {
      isUnique: name !== 'Index' || says(args, 'unique'),
      predicate: where === undefined ? null : predicateOf(where),
    }),
  ];
}

/** `['status', 'occurredAt']`, `(event) => [event.status, event.occurredAt]`. */
function namesIn(runner: Runner, list: Value | undefined): string[] {
  const value = list?.kind === 'closure' ? call(runner, list, [chainOf('entity')]) : list;
  if (value?.kind === 'fields') return [...value.fields.keys()];
  if (value?.kind === 'text') return value.text.split(',').map((name) => name.trim());
  return value?.kind !== 'list'
    ? []
    : value.items.flatMap(
        (item) =>
          textOf(item) ??
          textOf(inFields([item], 'name')) ??
          (item.kind === 'chain' ? (item.links.at(-1)?.name ?? []) : []),
      );
}

/** Indexes of single columns; in sequelize-typescript, those that have a name in common are one. */
function fieldIndexes(
  fields: readonly { readonly property: string; readonly marks: readonly Mark[] }[],
  properties: Properties,
): Index[] {
  const groups = new Map<string, { names: string[]; isUnique: boolean }>();
  for (const { property, marks } of fields) {
    for (const { name, args } of marks) {
      const isUnique = name === 'Unique' || says(args, 'unique');
      if (name !== 'Index' && name !== 'Unique' && !isUnique) continue;
      const key = textOf(args[0]) ?? textOf(inFields(args, 'name')) ?? property;
      const group = groups.get(name === 'Index' || name === 'Unique' ? key : property) ?? { names: [], isUnique };
      groups.set(name === 'Index' || name === 'Unique' ? key : property, {
        names: [...group.names, property],
        isUnique,
      });
    }
  }
  return [...groups].map(([name, { names, isUnique }]) => indexOf(name, keysBy(properties, names), { isUnique }));
}
