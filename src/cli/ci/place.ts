/** Where a project's CI job is. GitHub and GitLab read their files only at the top of the repository. */
import path from 'node:path';
import { readBytes } from '../../workspace/folder.js';
import { findFolderInRepository } from '../../workspace/git.js';

export type Provider = 'github' | 'gitlab';

export interface ProjectPlace {
  /** The top of the repository, as an absolute path. */
  readonly top: string;
  /** The project's folder in it. Empty at the top. */
  readonly folder: string;
}

export interface JobFile {
  /** Its path from the top of the repository. */
  readonly file: string;
  /** Null if it does not exist. */
  readonly text: string | null;
}

/** First line of what `ci` writes: by it, a file is its own. */
export const mark = '# Written by `outboxify ci`; run it again to renew it.';

export function findPlace(cwd: string): ProjectPlace {
  const folder = findFolderInRepository(cwd);
  return { top: path.resolve(cwd, path.posix.relative(`/${folder}`, '/')), folder };
}

/** Returns the first lines of a job's file. */
export function renderHead(folder: string): readonly string[] {
  return folder === '' ? [mark] : [mark, `# It checks the folder ${JSON.stringify(folder)}.`];
}

/** Returns the name that tells a project's job from those of other folders. */
export function toJobName(folder: string): string {
  return folder === '' ? 'outboxify' : `outboxify-${folder.replace(/[^\p{L}\p{N}]+/gu, '-')}`;
}

/** Returns the file of a project's job. The first project of a repository gets the plain name. */
export function findJobFile({ top, folder }: ProjectPlace, provider: Provider): JobFile {
  const read = (name: string): JobFile => {
    const file = provider === 'github' ? `.github/workflows/${name}.yml` : `.gitlab/${name}.gitlab-ci.yml`;
    return { file, text: readBytes(top, file)?.toString() ?? null };
  };
  const [plain, own] = [read('outboxify'), read(folder === '' ? 'outboxify-root' : toJobName(folder))];
  const checked = /^# It checks the folder .*/m.exec(plain.text ?? '')?.[0];
  const isOfOther = plain.text?.startsWith(mark) === true && checked !== renderHead(folder)[1];
  return own.text !== null || isOfOther ? own : plain;
}

/** Returns the job that a project has, with either provider. */
export function findJob(place: ProjectPlace): JobFile | undefined {
  return (['github', 'gitlab'] as const).map((each) => findJobFile(place, each)).find(({ text }) => text !== null);
}
