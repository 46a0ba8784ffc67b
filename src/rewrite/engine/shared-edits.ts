import type { Edit } from '../../core/edit.js';
import { isInFolder } from '../../workspace/paths.js';
import type { CodemodContext } from './codemod.js';

/** Returns the project's own files that a rewrite edits besides the handler's. */
export function listSharedEdits(edits: readonly Edit[], handlerFile: string, { services }: CodemodContext): string[] {
  const isGenerated = (file: string): boolean => services.some(({ outbox }) => isInFolder(file, outbox));
  return [...new Set(edits.map(({ file }) => file))].filter((file) => file !== handlerFile && !isGenerated(file));
}
