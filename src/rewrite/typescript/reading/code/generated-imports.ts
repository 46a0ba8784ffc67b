/**
 * Lets rewritten code import from the folder that outboxify generates in a service:
 *
 *     import { capture, withOutbox } from './outbox';
 *
 * It writes the specifier, and adds what the folder lacks: exports of its `index` (the entry file), and the files
 * behind them.
 */
import type { ServiceConfig } from '../../../../core/config.js';
import type { Edit } from '../../../../core/edit.js';
import type { ts } from '../../../../core/typescript.js';
import { specifierOf } from '../../../../editing/imports.js';
import type { Project } from '../../../../editing/project.js';
import { isCommonJs } from '../../../../editing/requires.js';
import { planEntry, type Exported } from '../../../../outbox-code/node/entry.js';
import type { Workspace } from '../../../../workspace/workspace.js';

/**
 * Returns the import specifier of a generated file. Drops `/index`, unless a file named like the folder would shadow
 * it.
 */
export function generatedSpecifier(project: Project, source: ts.SourceFile, from: string, target: string): string {
  const full = specifierOf(project, from, target, source).replace(/\.js\.js$/, '.js');
  const specifier = isCommonJs(source) ? full.replace(/\.js$/, '') : full;
  const folder = target.replace(/\/index\.[jt]s$/, '');
  const isShadowed = ['ts', 'tsx', 'js', 'json'].some(
    (extension) => project.workspace.read(`${folder}.${extension}`) !== null,
  );
  return isShadowed ? specifier : specifier.replace(/(?<=\/.*\w)\/index$/, '');
}

/** Returns the edit that adds exports to a service's entry file. A missing entry file is left to the setup. */
export function entryEdits(workspace: Workspace, service: ServiceConfig, wanted: readonly Exported[]): Edit[] {
  return planEntry(workspace, service, wanted).flatMap(({ file, before, after }) =>
    before === null || after === null ? [] : { file, start: 0, end: before.length, text: after },
  );
}
