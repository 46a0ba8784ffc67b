// The shape of `outboxify.json`. `npm run docs` writes `schemas/config.schema.json` from it.
// A message names what a value should be, and follows the word "expected".
import * as z from 'zod';
import { isStorageParameter, migrationToolIds, ormIds, POOL_PLACE, storageRanges } from '../core/config.js';
import { guessIds } from '../core/guess.js';
import { heuristicIds } from '../core/heuristic.js';

const text = z.string('a text that is not empty').min(1);

/** Identifiers end up in SQL; only plain ones are taken, so that quoting can't be escaped. */
const identifier = z.string('a name of letters, digits and _').regex(/^[A-Za-z_]\w{0,62}$/);

/** Also takes Prisma 1's `service$stage`. One `$` before a letter is neither a parameter nor a dollar quote. */
const schemaName = z
  .string('a name of letters, digits and _')
  .max(63)
  .regex(/^[A-Za-z_]\w*(?:\$[A-Za-z]\w*)?$/);

export function isSchemaName(value: unknown): value is string {
  return schemaName.safeParse(value).success;
}

const folder = text
  .overwrite((path) => path.replaceAll('\\', '/').replace(/^\.\/(?=.)|(?<=.)\/$/g, ''))
  .refine(
    (path) => !/^(?:\/|[A-Za-z]:)/.test(path) && !path.split('/').includes('..'),
    "a folder in the project, relative to its root, with '/'",
  )
  .describe('Folder in the project, relative to its root.');

const wrapper = z.strictObject({
  module: text.describe('Module specifier as imported, or a file of the project without extension.'),
  export: text.describe('Exported function, class, interface or object.'),
  method: text.optional().describe('Method, when the export is not a function.'),
  transport: z.enum(['broker', 'in-process', 'same-database']).optional(),
});

const heuristicId = z.enum([...heuristicIds, ...guessIds], 'a heuristic that can be turned off');

const storage = z.strictObject(
  Object.fromEntries(
    Object.entries(storageRanges).map(([name, [least, greatest]]) => {
      const expected = `a number from ${least} to ${greatest}`;
      const number = isStorageParameter(name, least + 0.5) ? z.number(expected) : z.int(expected);
      return [name, number.min(least).max(greatest).exactOptional()];
    }),
  ),
);

const tables = z
  .strictObject({
    outbox: identifier,
    inbox: identifier,
    schema: schemaName.nullable().describe('Database schema; null: wherever the connection resolves the names.'),
    outboxKey: identifier.describe("Primary key of the outbox; without it, pk_ and the table's name."),
    outboxIndex: identifier.describe("Index of the outbox; without it, idx_, the table's name and _status_time."),
    inboxKey: identifier.describe("Primary key of the inbox; without it, uq_, the table's name and _event_consumer."),
    columns: z
      .enum(['usual', 'debezium'])
      .describe("debezium: the outbox has the columns that Debezium's outbox event router looks for by itself."),
    twoColumns: z.boolean().describe('The outbox index covers only status and occurred_at.'),
    partialIndex: z.boolean().describe('PostgreSQL only: the outbox index leaves out sent rows.'),
    partitions: z
      .literal(['procedure', 'pg_partman', null])
      .describe('The outbox has a partition for each day, made by a procedure of the migration or by pg_partman.'),
    traceparent: z
      .boolean()
      .describe(
        'The outbox keeps the trace context of what stored the event (traceparent), and the relay sends it on.',
      ),
    storage: z
      .strictObject({ outbox: storage, inbox: storage })
      .partial()
      .describe('Storage parameters of PostgreSQL, besides the usual ones or in their place.'),
  })
  .partial()
  .transform((given) => ({ outbox: 'outbox', inbox: 'inbox', schema: null, ...given }));

const retired = {
  deprecated: true,
  description: "Has no effect, since the runtime is always a dependency. 'outboxify update' removes it.",
};

const serviceSettings = z.strictObject({
  orm: z.literal([...ormIds, null]),
  buses: z.array(text),
  database: z.literal(['postgresql', 'mysql', 'mariadb', 'sqlite', 'mongodb', null]),
  migrations: z.strictObject({ tool: z.literal([...migrationToolIds, null]), directory: folder }).nullable(),
  outbox: folder.describe("Folder of the generated outbox code, relative to the project's root."),
  runtime: folder.meta(retired),
  runtimeImport: z
    .string("a package's name or a path alias, such as '@shop/outbox/dist'")
    .regex(/^[\w@#~][\w@./~-]*\w$/)
    .meta(retired),
  databaseUrlEnv: z
    .string('the name of an environment variable, never a connection string')
    .regex(/^[A-Za-z_]\w*$/)
    .describe('Name of the environment variable with the connection string; never the string itself.'),
  pool: z
    .string("a file and an expression in it, such as 'src/db.ts#database.getPool()'")
    .regex(POOL_PLACE)
    .describe(
      "Where set-up finds the pool or client, such as 'src/db.ts#database.getPool()': a file, and an expression that starts with a name which that file assigns, imports or has injected.",
    ),
  form: z
    .enum(['explicit', 'captured'])
    .describe(
      'The form of the rewrites of this service: explicit is a plain transaction, and captured a scope. Without it: the explicit form where it fits and is no worse, else a scope.',
    ),
});

const services = z
  .array(z.strictObject({ name: text, root: folder, ...serviceSettings.partial().shape }))
  .superRefine((all, context) => {
    const names = all.map(({ name }) => name);
    const at = names.findIndex((name, index) => names.indexOf(name) !== index);
    if (at !== -1)
      context.addIssue({
        code: 'custom',
        path: [at, 'name'],
        input: names[at],
        message: 'a name that no other service has',
      });
  });

export const configSchema = z
  .strictObject({
    $schema: text,
    schemaVersion: z.literal(1),
    exclude: z.array(text).describe('Globs that scan skips, besides tests, build output and what git ignores.'),
    subscribers: z
      .array(text)
      .describe("Files written by 'scan --format json' in other repositories. The gates check their subscribers too."),
    publishers: z.array(wrapper).describe("The project's own publish wrappers."),
    writers: z.array(wrapper).describe("The project's own write wrappers."),
    disabledHeuristics: z
      .array(heuristicId)
      .describe('Heuristics that must not hide findings in this project. See docs/reference.md.'),
    tables,
    services: services.describe('Deployables, each with its own database.'),
    answers: z.record(z.string(), text).describe('Answers to the questions of rewrite, by question id.'),
  })
  .partial()
  .meta({
    $id: 'urn:outboxify:schema:config:1',
    title: 'outboxify.json',
    description: 'Settings that add to or override what outboxify detects. Every field is optional.',
  });
