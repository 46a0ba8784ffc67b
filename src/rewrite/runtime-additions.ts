/**
 * Lets a rewrite under jscodeshift add to outboxify's generated code in the service. jscodeshift writes only the file
 * that it was given, but a rewrite may need a route, or a function that the service's entry does not export yet.
 */
import path from 'node:path';
import { findEntry } from '../workspace/entry.js';
import { readGenerated, writeGenerated } from '../workspace/generated.js';
import { isRuntimeFile } from '../workspace/layout.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import type { Change } from '../workspace/sink.js';
import { contextFor, type RewriteInput } from './engine/context.js';

type Additions = { readonly changes: readonly Change[] } | { readonly foreign: string };

/**
 * `changes` are a rewrite's changes to files other than `file`. If they only add runtime files, write routes and edit
 * the `index` that exports both, returns them with the change of their record. Otherwise names a file that is none of those.
 */
export function planAdditions(input: RewriteInput, file: string, changes: readonly Change[]): Additions {
  const [first] = changes;
  if (first === undefined) return { changes };
  const { workspace, service } = contextFor(input, file, {});
  const generated = readGenerated(workspace, service);
  if (generated === null) return { foreign: first.file };
  const added = changes.filter((each) => each.before === null && isRuntimeFile(service, each.file));
  const isGenerated = (each: Change): boolean =>
    added.includes(each) ||
    each.file === findEntry(workspace, service) ||
    isInFolder(each.file, joinPath(service.outbox, 'routes'));
  const foreign = changes.find((each) => !isGenerated(each));
  if (foreign !== undefined) return { foreign: foreign.file };
  const files = new Map(generated.files);
  for (const each of added) files.set(path.posix.relative(service.outbox, each.file), each.after ?? '');
  return { changes: [...changes, writeGenerated(workspace, service, { ...generated, files })] };
}
