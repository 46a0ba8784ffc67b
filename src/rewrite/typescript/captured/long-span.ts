/** A long span keeps its indentation in the scope's callback, so that the diff shows only what changes. */
import { findBiomeConfig, prettierFolders } from '../../../workspace/style-tools.js';
import type { Workspace } from '../../../workspace/workspace.js';

export const MAX_INDENTED_LINES = 40;

export const KEPT_INDENT = '// Not indented, for a short diff. Delete these comments to format it.';

export function isLongSpan(text: string): boolean {
  return text.split('\n').length > MAX_INDENTED_LINES;
}

/** Returns the comments that keep the project's formatter from indenting the next statement. */
export function formatterComments(workspace: Workspace, file: string): readonly string[] {
  const directives = [
    ...(prettierFolders(workspace, file).length > 0 ? ['// prettier-ignore'] : []),
    ...(findBiomeConfig(workspace, file) === null ? [] : ['// biome-ignore format: long scope']),
  ];
  return directives.length === 0 ? [] : [...directives, KEPT_INDENT];
}
