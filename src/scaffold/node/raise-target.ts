import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { editJson } from '../../workspace/json.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';
import { findOldSettings, findOldTarget } from './compiler-settings.js';
import { outboxLanguage } from '../common/language.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';

/** What a service's compiler needs before it accepts the generated code. */
export interface CompilerPlan {
  /** The edit of the tsconfig, if its target is too old. */
  readonly changes: readonly Change[];
  /** What that edit means for the service. */
  readonly followUps: readonly Reason[];
  /** Settings that only the owner can raise. */
  readonly refusals: readonly Reason[];
}

/** Raises an ES5 target in the service's own tsconfig. One that other code is built with too is left to the owner. */
export const planCompiler = whileUnchanged(
  (workspace: Workspace, service: Pick<ServiceConfig, 'root' | 'outbox'>): CompilerPlan => {
    const tsconfig = outboxLanguage(workspace, service) === 'ts' ? findOldTarget(workspace, service.root) : null;
    // `..` leaves the project, and a base that is missing may set `module`.
    const isOwn = tsconfig !== null && isInFolder(tsconfig.file, service.root) && !tsconfig.file.startsWith('..');
    if (!isOwn || (!tsconfig.isComplete && tsconfig.options['module'] === undefined))
      return { changes: [], followUps: [], refusals: findOldSettings(workspace, service) };
    const { file, options } = tsconfig;
    const before = workspace.read(file) ?? '';
    const raised = editJson(before, ['compilerOptions', 'target'], 'ES2017');
    // The default of `module` depends on the target.
    const after =
      options['module'] === undefined ? editJson(raised, ['compilerOptions', 'module'], 'commonjs') : raised;
    const message = `This raises the target in '${file}' from ES5 to ES2017, because the generated code cannot run as ES5. All of the service is then compiled to native classes and async functions: a class can no longer be called without 'new' or used before its declaration, its methods are not enumerable, and old browsers cannot run the output. Build and test the service before you merge.`;
    return {
      changes: [{ file, before, after }],
      followUps: [{ code: 'target-raised', message }],
      refusals: findOldSettings(overlay(workspace, new Map([[file, after]])), service),
    };
  },
);
