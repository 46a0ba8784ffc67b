import { UsageError } from '../../core/errors.js';
import type { GitOptions } from '../options.js';

export function wantsCommit({ commit, branch, pr }: GitOptions): boolean {
  return commit === true || branch !== undefined || pr === true;
}

/** Makes a git flag imply `--write`. `onlyWhen` is given if this use of the command changes no file, and says which use does. */
export function withGitFlags<T extends GitOptions>(options: T, onlyWhen: string | null = null): T {
  if (!wantsCommit(options)) return options;
  if (onlyWhen === null) return { ...options, write: true };
  throw new UsageError(`There is nothing to commit: this command changes files only ${onlyWhen}.`, {
    code: 'conflicting-flags',
    hint: `Run it ${onlyWhen}, or leave out '--commit', '--branch' and '--pr'.`,
  });
}
