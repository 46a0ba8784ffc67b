// Finds the installs in a shell command.
import path from 'node:path';

const MANAGER = /(?:^|[\s/])(p?npm|yarn|bun|lerna|rush)(?:@\S+)?(?=\s|$)(.*)/;
const INSTALL = /^(?:ci|i|install|clean-install|add|update|fetch|deploy|prune|dedupe|focus|bootstrap)$/;
const SYSTEM_TOOL = /\b(?:apk|apt|apt-get|yum|dnf|corepack (?:enable|prepare|install)|echo|ln|rm|chown|mkdir)\s/;
const FOLDER_FLAG = /\s(?:--prefix|--cwd|--dir|-C)[=\s]+(\S+)/;

/** Returns the absolute folders in which a command installs a project's dependencies. */
export function findInstalls(command: string, workdir: string): string[] {
  const folders: string[] = [];
  let cwd = workdir;
  for (const step of command.replace(/["'[\],]/g, ' ').split(/[;&|()\n]+/)) {
    cwd = path.posix.resolve(cwd, /(?:^|\s)(?:cd|pushd)\s+(\S+)/.exec(step)?.[1] ?? '.');
    const [, manager, rest = ''] = MANAGER.exec(step) ?? [];
    if (manager === undefined || SYSTEM_TOOL.test(step)) continue;
    if (/\s(?:-g|--global|global|--location=global|-v|--version|run|turbo\S*)(?:\s|$)/.test(rest)) continue;
    const words = rest.replace(FOLDER_FLAG, '').match(/(?<=\s)[a-z]\S*/g) ?? [];
    if (words.some((word) => INSTALL.test(word)) || (manager === 'yarn' && words.length === 0))
      folders.push(path.posix.resolve(cwd, FOLDER_FLAG.exec(rest)?.[1] ?? '.'));
  }
  return folders;
}

/** True for a command that starts a script, which may install. */
export function runsScript(command: string): boolean {
  return /\b(?:npm run|npx|yarn|pnpm|bun|make|bash|sh|node)(?:\s|$)|(?:^|[;&]\s*)(?:\.?\/|\$)/.test(command);
}
