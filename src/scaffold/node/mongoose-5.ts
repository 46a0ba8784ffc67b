import type { Workspace } from '../../workspace/workspace.js';
import { inheritedVersion, installedVersion } from './compiler-settings.js';

export function hasMongoose5(workspace: Workspace, root: string): boolean {
  return (inheritedVersion(workspace, root, 'mongoose') ?? installedVersion(workspace, root, 'mongoose'))?.[0] === 5;
}

/** Mongoose 5 has version 3 of MongoDB's driver, whose sessions know their topology and not their client. */
const replacements: readonly (readonly [string | RegExp, string])[] = [
  ['createConnection(url).asPromise()', 'createConnection(url, { useNewUrlParser: true, useUnifiedTopology: true })'],
  [
    /\/\/ Every session has its client;.*\n.*mongo\.MongoClient.*\n.*\n/,
    `// Sessions and clients have a topology; the types of the driver do not tell.
  const topologyOf = (holder: unknown): unknown => (holder as { readonly topology?: unknown } | undefined)?.topology;
  const connection = mongoose.connections.find((one) => topologyOf(one.getClient()) === topologyOf(transaction));
`,
  ],
  // Its typings know no update by a pipeline, so the fields of a document go unchecked.
  ['mongo.Document', 'object'],
  ['mongo.Collection<Fields>', 'mongo.Collection'],
  [/\.bulkWrite\((inserts|updates),/, '.bulkWrite($1 as never[],'],
  // The typings of `@types/mongoose` lack `getClient`.
  [
    /(?:\((one|other) as Connection\)|\b(one|database))\.getClient\(\)/g,
    '($1$2 as unknown as { getClient(): { startSession(): ClientSession } }).getClient()',
  ],
];

export function forMongoose5(text: string): string {
  return replacements.reduce((code, [from, to]) => code.replace(from, to), text);
}
