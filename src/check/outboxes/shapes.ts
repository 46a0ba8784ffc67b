import type { ClassFact, Expression, FieldFact, FileFacts, PropertyFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { chainOf, type Link } from './call-statements.js';
import { definitionOf, eachExpression, type Home } from './homes.js';
import { snake, tableName } from './statement.js';

/** A table as an entity, a model, a schema or a migration declares it. */
export interface DeclaredTable {
  readonly name: string;
  /** What people call it: the class, the model, or the table. */
  readonly title: string;
  /** Names that code may have for it besides. */
  readonly aliases: readonly string[];
  readonly file: string;
  readonly line: number;
  readonly columns: readonly string[];
  /** Columns of each unique key, the primary one included. */
  readonly unique: readonly (readonly string[])[];
  /** A class that an ORM maps: what it gives are its objects. */
  readonly isClass: boolean;
}

type Shape = Pick<DeclaredTable, 'columns' | 'unique'>;

/** Tables that a file declares: classes of TypeORM, MikroORM, sequelize-typescript and @nestjs/mongoose; models of Mongoose and Sequelize; tables of Drizzle; migrations of Knex, Sequelize, node-pg-migrate and Kysely. */
export function tablesIn(facts: FileFacts): readonly DeclaredTable[] {
  const found: DeclaredTable[] = facts.classes.flatMap((fact) => entityOf(facts.file, fact));
  eachExpression(facts, (home, e) => {
    if (e.kind !== 'call') return;
    const declared = declaredBy(home, chainOf(e).links);
    if (declared === null) return;
    const holder = facts.top.find(
      (step) =>
        step.kind === 'declare' &&
        step.binding.kind === 'name' &&
        step.value !== null &&
        step.value.start <= e.start &&
        step.value.end >= e.end,
    );
    const aliases = [
      ...declared.aliases,
      ...(holder?.kind === 'declare' && holder.binding.kind === 'name' ? [holder.binding.name] : []),
    ];
    found.push({
      name: tableName(declared.name),
      title: declared.name,
      aliases,
      file: facts.file,
      line: e.line,
      ...declared.shape,
      isClass: false,
    });
  });
  return found;
}

function entityOf(file: string, fact: ClassFact): DeclaredTable[] {
  const mapped = fact.decorators.find(({ name }) => /^(?:Entity|Table|Schema)$/.test(name));
  if (mapped === undefined || fact.name === null) return [];
  const [first] = mapped.args;
  const given =
    first?.kind === 'string'
      ? first.value
      : ['name', 'tableName', 'collection'].flatMap((property) => textOf(first, property) ?? [])[0];
  const fields = fact.fields.filter(({ decorators }) => decorators.length > 0);
  return [
    {
      name: tableName(given ?? fact.name),
      title: fact.name,
      aliases: [fact.name],
      file,
      line: fact.line,
      columns: fields.map(({ name }) => snake(name)),
      unique: uniqueKeys(fact, fields),
      isClass: true,
    },
  ];
}

function uniqueKeys(fact: ClassFact, fields: readonly FieldFact[]): string[][] {
  const isUnique = (args: readonly Expression[]): boolean => args.some((arg) => hasProperty(arg, /^unique$/));
  const primary = fields
    .filter(({ decorators }) =>
      decorators.some(
        ({ name, args }) => /^Primary/.test(name) || args.some((arg) => hasProperty(arg, /^primary(?:Key)?$/)),
      ),
    )
    .map(({ name }) => snake(name));
  const single = fields
    .filter(({ decorators }) =>
      decorators.some(
        ({ name, args }) => name === 'Unique' || (/^(?:Column|Property|Prop|Index)$/.test(name) && isUnique(args)),
      ),
    )
    .map(({ name }) => [snake(name)]);
  const several = fact.decorators
    .filter(({ name, args }) => name === 'Unique' || (name === 'Index' && isUnique(args)))
    .map(({ args }) =>
      args.flatMap((arg): string[] =>
        arg.kind === 'array'
          ? textsIn(arg.items)
          : arg.kind === 'object'
            ? arg.properties.flatMap(({ name, value }) =>
                name === 'properties' && value.kind === 'array' ? textsIn(value.items) : [],
              )
            : [],
      ),
    );
  return [...(primary.length > 0 ? [primary] : []), ...single, ...several.filter((columns) => columns.length > 0)];
}

/** What a call declares, by the name of the last one that says something. */
function declaredBy(
  home: Home,
  links: readonly Link[],
): { readonly name: string; readonly aliases: readonly string[]; readonly shape: Shape } | null {
  const [first] = links;
  const last = links.at(-1);
  if (first === undefined || last === undefined) return null;
  const [name, columns, more] = last.args;
  if (name?.kind === 'string' && last.name === 'model' && columns !== undefined)
    return mongooseModel(home, name.value, columns);
  if (
    name?.kind === 'string' &&
    /^(?:define|createTable\w*|(?:pg|mysql|sqlite|mssql|singlestore)?[tT]able)$/.test(last.name) &&
    columns !== undefined
  ) {
    const given = textOf(more, 'tableName');
    return {
      name: given ?? name.value,
      aliases: [name.value],
      shape: columns.kind === 'function' ? builtBy(home, columns.id) : shapeOf(home, definitionOf(home, columns), more),
    };
  }
  if (last.name === 'init' && name?.kind === 'object' && columns?.kind === 'object') {
    const title = textOf(columns, 'modelName') ?? textOf(columns, 'tableName');
    return title === null
      ? null
      : { name: textOf(columns, 'tableName') ?? title, aliases: [title], shape: shapeOf(home, name, columns) };
  }
  const creating = links.find((link) => link.name === 'createTable');
  return creating?.args[0]?.kind === 'string' && last.name === 'execute'
    ? { name: creating.args[0].value, aliases: [], shape: chained(home, links) }
    : null;
}

/** `mongoose.model('OutboxEntry', schema)`; the schema may have unique indexes of its own. */
function mongooseModel(home: Home, name: string, given: Expression): ReturnType<typeof declaredBy> {
  const schema = definitionOf(home, given);
  const [fields, options] = schema.kind === 'new' ? schema.args : [];
  if (fields === undefined) return null;
  const { columns, unique } = shapeOf(home, definitionOf(home, fields), undefined);
  const indexes: string[][] = [];
  visitSteps(home.facts.top, (e) => {
    if (
      e.kind === 'call' &&
      e.callee.kind === 'member' &&
      e.callee.name === 'index' &&
      e.callee.object.kind === 'name' &&
      given.kind === 'name' &&
      e.callee.object.name === given.name &&
      e.args[0]?.kind === 'object' &&
      hasProperty(e.args[1], /^unique$/)
    )
      indexes.push(namesOf(e.args[0].properties));
  });
  return {
    name: textOf(options, 'collection') ?? name,
    aliases: [name, ...(given.kind === 'name' ? [given.name] : [])],
    shape: { columns, unique: [...unique, ...indexes] },
  };
}

/** `{ eventId: { type: String, unique: true } }`, `{ eventId: uuid('event_id').primaryKey() }`. */
function shapeOf(home: Home, fields: Expression, more: Expression | undefined): Shape {
  if (fields.kind !== 'object') return { columns: [], unique: [] };
  const isKey = (value: Expression, key: RegExp): boolean =>
    hasProperty(value, key) || (value.kind === 'call' && chainOf(value).links.some(({ name }) => key.test(name)));
  const primary = fields.properties.filter(({ value }) => isKey(value, /^primaryKey$/));
  const single = fields.properties.filter(({ value }) => isKey(value, /^unique$/));
  return {
    columns: namesOf(fields.properties),
    unique: [
      ...(primary.length > 0 ? [namesOf(primary)] : []),
      ...single.map((each) => namesOf([each])),
      ...(more === undefined ? [] : keysIn(home, more)),
    ],
  };
}

/** `(t) => [uniqueIndex().on(t.eventId, t.consumer), primaryKey({ columns: [t.eventId, t.consumer] })]`, `{ indexes: [{ unique: true, fields: […] }] }`. */
function keysIn(home: Home, more: Expression): string[][] {
  const found: string[][] = [];
  const visit = (e: Expression): void => {
    const links = e.kind === 'call' ? chainOf(e).links : [];
    if (links.some(({ name }) => /^unique/.test(name)) && links.at(-1)?.name === 'on')
      found.push(membersIn(links.at(-1)?.args ?? []));
    if (links[0]?.name === 'primaryKey' && links[0].args[0]?.kind === 'object')
      found.push(
        links[0].args[0].properties.flatMap(({ value }) => (value.kind === 'array' ? membersIn(value.items) : [])),
      );
    if (e.kind === 'object' && hasProperty(e, /^unique$/))
      found.push(
        e.properties.flatMap(({ name, value }) =>
          name === 'fields' && value.kind === 'array' ? textsIn(value.items) : [],
        ),
      );
  };
  if (more.kind === 'function') visitSteps(home.facts.functions[more.id]?.body ?? [], visit);
  else visitSteps([{ kind: 'expression', expression: more }], visit);
  return found.filter((columns) => columns.length > 0);
}

/** `(t) => { t.uuid('event_id').primary(); t.unique(['event_id', 'consumer']); }`. */
function builtBy({ facts }: Home, id: number): Shape {
  const columns = new Set<string>();
  const unique: string[][] = [];
  const primary: string[] = [];
  const inner = new Set<Expression>();
  visitSteps(facts.functions[id]?.body ?? [], (e) => {
    if (e.kind !== 'call' || inner.has(e)) return;
    const { links } = chainOf(e);
    links.forEach(({ call }) => inner.add(call));
    const [
      {
        name,
        args: [first],
      },
    ] = links as [Link, ...Link[]];
    if (first?.kind === 'array') {
      if (/^(?:unique|primary)$/.test(name)) unique.push(textsIn(first.items));
    } else if (first?.kind === 'string') {
      const column = snake(first.value);
      columns.add(column);
      if (links.some((link) => link.name === 'primary')) primary.push(column);
      if (links.some((link) => link.name === 'unique')) unique.push([column]);
    }
  });
  return { columns: [...columns], unique: [...(primary.length > 0 ? [primary] : []), ...unique] };
}

/** `.createTable('inbox').addColumn('event_id', 'uuid', (c) => c.primaryKey()).addUniqueConstraint('…', ['event_id', 'consumer'])`. */
function chained({ facts }: Home, links: readonly Link[]): Shape {
  const columns = links
    .filter(({ name }) => name === 'addColumn')
    .flatMap(({ args }) => {
      const [column, , build] = args;
      let isKey = false;
      if (build?.kind === 'function')
        visitSteps(facts.functions[build.id]?.body ?? [], (e) => {
          isKey ||= e.kind === 'call' && e.callee.kind === 'member' && /^(?:primaryKey|unique)$/.test(e.callee.name);
        });
      return column?.kind === 'string' ? [{ name: snake(column.value), isKey }] : [];
    });
  const several = links
    .filter(({ name }) => /^add(?:Unique|PrimaryKey)Constraint$/.test(name))
    .map(({ args }) => (args[1]?.kind === 'array' ? textsIn(args[1].items) : []));
  return {
    columns: columns.map(({ name }) => name),
    unique: [...columns.filter(({ isKey }) => isKey).map(({ name }) => [name]), ...several],
  };
}

const namesOf = (properties: readonly PropertyFact[]): string[] =>
  properties.flatMap(({ name }) => (name === null ? [] : [snake(name)]));
const textsIn = (items: readonly Expression[]): string[] =>
  items.flatMap((item) => (item.kind === 'string' ? [snake(item.value)] : []));
const membersIn = (items: readonly Expression[]): string[] =>
  items.flatMap((item) => (item.kind === 'member' ? [snake(item.name)] : []));

function hasProperty(e: Expression | undefined, name: RegExp): boolean {
  return e?.kind === 'object' && e.properties.some((property) => property.name !== null && name.test(property.name));
}

function textOf(e: Expression | undefined, property: string): string | null {
  const value = e?.kind === 'object' ? e.properties.find(({ name }) => name === property)?.value : undefined;
  return value?.kind === 'string' ? value.value : null;
}
