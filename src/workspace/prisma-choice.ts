import { manifestIn } from './json.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

const WRITE = /\.(\w+)\s*\.(?:create|update|upsert|delete)(?:Many\w*)?\(/g;
const PUBLISH = /\.(?:publish\w*|emit|send\w*|add|addBulk|produce)\(/;

/**
 * Of several schemas of Prisma, returns those that the service most likely writes to: the one that has its outbox or inbox,
 * those whose models it writes, or those that its scripts name. The schemas are the files with a datasource.
 */
export function narrowSchemas(workspace: Workspace, root: string, schemas: readonly string[]): readonly string[] {
  if (schemas.length < 2) return schemas;
  const sources = filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isOfTests(file))
    .map((file) => workspace.read(file) ?? '');
  const writesOf = (texts: readonly string[]) => {
    const written = texts.flatMap((text) => [...text.matchAll(WRITE)].map(([, model = '']) => model.toLowerCase()));
    return (schema: string): number => {
      const models = modelsOf(workspace, schema, schemas);
      return written.filter((model) => models.has(model)).length;
    };
  };
  const { scripts } = manifestIn(workspace, root);
  const named = [...JSON.stringify(scripts ?? {}).matchAll(/--schema[= ]+[\\"']*([^\s\\"']+)/g)].map(([, file = '']) =>
    joinPath(root, file),
  );
  const scores: readonly ((schema: string) => number)[] = [
    (schema) =>
      Number(['outboxmessage', 'inboxmessage'].some((name) => modelsOf(workspace, schema, schemas).has(name))),
    (schema) => Number(!isOfTests(schema)),
    writesOf(sources.filter((text) => PUBLISH.test(text))),
    writesOf(sources),
    (schema) => Number(named.some((file) => isInFolder(schema, file))),
  ];
  return scores.reduce((left, score) => {
    const values = left.map(score);
    return left.filter((_, at) => values[at] === Math.max(...values));
  }, schemas);
}

/** Returns the names of a schema's models in lower case, with those of the files beside it that have no datasource. */
export function modelsOf(workspace: Workspace, schema: string, schemas: readonly string[]): ReadonlySet<string> {
  const files = filesIn(workspace, joinPath(schema, '..')).filter(
    (file) => file === schema || (file.endsWith('.prisma') && !schemas.includes(file)),
  );
  const names = files.flatMap((file) => workspace.read(file)?.match(/(?<=^[ \t]*model[ \t]+)\w+/gm) ?? []);
  return new Set(names.map((name) => name.toLowerCase()));
}
