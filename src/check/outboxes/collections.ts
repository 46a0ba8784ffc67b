// Reads the schemas of Mongoose. The tables of SQL databases are read in src/tables.
import type { ClassFact, Expression, FileFacts, PropertyFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { chainOf } from './call-statements.js';
import { definitionOf, eachExpression, type Home } from './homes.js';

/** A collection, with the names that the code uses. */
export interface Collection {
  readonly name: string;
  readonly model: string;
  /** The variable that holds its schema. */
  readonly schema?: string;
  readonly line: number;
  readonly fields: readonly string[];
  readonly unique: readonly (readonly string[])[];
  readonly isClass: boolean;
}

/** Returns the classes under `@Schema` of @nestjs/mongoose, and the models that `mongoose.model` makes. */
export function collectionsIn(facts: FileFacts): readonly Collection[] {
  const found = facts.classes.flatMap(schemaClass);
  eachExpression(facts, (home, e) => {
    if (e.kind !== 'call') return;
    const last = chainOf(e).links.at(-1);
    const [name, schema] = last?.name === 'model' ? last.args : [];
    const model = name?.kind === 'string' && schema !== undefined ? modelOf(home, name.value, schema) : null;
    if (model !== null) found.push({ ...model, line: e.line });
  });
  return found;
}

function schemaClass({ name, line, decorators, fields: all }: ClassFact): Collection[] {
  const schema = decorators.find((each) => each.name === 'Schema');
  if (schema === undefined || name === null) return [];
  const fields = all.filter((field) => field.decorators.length > 0);
  const unique = fields.filter((field) => field.decorators.some(({ args }) => args.some(saysUnique)));
  return [
    {
      name: collectionName(schema.args[0]) ?? name,
      model: name,
      line,
      fields: fields.map((field) => field.name),
      unique: unique.map((field) => [field.name]),
      isClass: true,
    },
  ];
}

/** `mongoose.model('OutboxEntry', schema)`; the schema may have unique indexes of its own. */
function modelOf(home: Home, model: string, given: Expression): Omit<Collection, 'line'> | null {
  const made = definitionOf(home, given);
  const [first, options] = made.kind === 'new' ? made.args : [];
  if (first === undefined) return null;
  const definition = definitionOf(home, first);
  const fields = definition.kind === 'object' ? definition.properties : [];
  const unique = fields.filter(({ value }) => saysUnique(value)).map((each) => namesOf([each]));
  const schema = given.kind === 'name' ? given.name : undefined;
  visitSteps(home.facts.top, (e) => {
    if (e.kind !== 'call' || e.callee.kind !== 'member' || e.callee.name !== 'index') return;
    const isOnSchema = e.callee.object.kind === 'name' && e.callee.object.name === schema;
    if (isOnSchema && e.args[0]?.kind === 'object' && saysUnique(e.args[1])) unique.push(namesOf(e.args[0].properties));
  });
  return { name: collectionName(options) ?? model, model, schema, fields: namesOf(fields), unique, isClass: false };
}

function namesOf(properties: readonly PropertyFact[]): string[] {
  return properties.flatMap(({ name }) => name ?? []);
}

function saysUnique(options: Expression | undefined): boolean {
  return options?.kind === 'object' && options.properties.some(({ name }) => name === 'unique');
}

function collectionName(options: Expression | undefined): string | null {
  const value =
    options?.kind === 'object' ? options.properties.find(({ name }) => name === 'collection')?.value : undefined;
  return value?.kind === 'string' ? value.value : null;
}
