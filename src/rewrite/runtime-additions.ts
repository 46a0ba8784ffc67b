/**
 * Lets a rewrite under jscodeshift add files to the runtime, outboxify's generated code in the service. jscodeshift
 * writes only the file that it was given, but a rewrite may import a function that the service's copy does not have
 * yet.
 */
import path from 'node:path';
import { findEntry } from '../workspace/entry.js';
import { readGenerated, writeGenerated } from '../workspace/generated.js';
import { isRuntimeFile } from '../workspace/layout.js';
import { diskSink, type Change } from '../workspace/sink.js';
import { contextFor, type RewriteInput } from './engine/context.js';

/**
 * `changes` are a rewrite's changes to files other than `file`. If they only add runtime files and edit the `index`
 * that exports them, writes them (unless `isDry`) and returns true. Otherwise writes nothing and returns false.
 */
export function writeRuntimeAdditions(
  input: RewriteInput,
  file: string,
  changes: readonly Change[],
  isDry: boolean,
): boolean {
  const { workspace, service } = contextFor(input, file, {});
  const added = changes.filter((each) => each.before === null && isRuntimeFile(service, each.file));
  const generated = readGenerated(workspace, service);
  if (generated === null) return false;
  if (changes.some((each) => !added.includes(each) && each.file !== findEntry(workspace, service))) return false;
  const files = new Map(generated.files);
  for (const each of added) files.set(path.posix.relative(service.outbox, each.file), each.after ?? '');
  const all = [...changes, writeGenerated(workspace, service, { ...generated, files })];
  // Another of jscodeshift's workers may have made the same additions.
  if (!isDry) diskSink(workspace.root).apply(all.filter((each) => workspace.read(each.file) !== each.after));
  return true;
}
