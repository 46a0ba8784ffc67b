/**
 * Collects the failures of the project's formatter and linter. They stop no command, and can happen wherever a file is
 * generated, so they wait here until the command reports its changes.
 */
import { stripVTControlCharacters } from 'node:util';
import { note, noteAbout, type Note } from '../core/note.js';
import type { Workspace } from './workspace.js';

const COMMANDS = { ESLint: 'eslint --fix', Prettier: 'prettier --write', Biome: 'biome check --write' };
const MAX_CAUSE_LENGTH = 240;

export type StyleTool = keyof typeof COMMANDS;

const pending = new Map<string, { readonly tool: StyleTool; readonly cause: string; readonly files: Set<string> }>();

export function warnOfStyleTool({ root }: Workspace, tool: StyleTool, file: string, error: unknown): void {
  const message = error instanceof Error ? error.message : String(error);
  // The text may go into a pull request, where a local path has no place.
  const cause = stripVTControlCharacters(message)
    .replace(/\n(?:Require stack|\s+at |[> ]+\d+ \|)[^]*/, '')
    .replaceAll(root, '.')
    .replace(/\s+/g, ' ')
    .trim()
    .replace(/\.$/, '')
    .slice(0, MAX_CAUSE_LENGTH);
  const failure = pending.get(tool + cause) ?? { tool, cause, files: new Set() };
  failure.files.add(`'${file}'`);
  pending.set(tool + cause, failure);
}

/** Returns the warnings since the last call, one for each cause. */
export function takeStyleWarnings(): readonly Note[] {
  const failures = [...pending.values()];
  pending.clear();
  return failures.map(({ tool, cause, files }) => ({
    ...noteAbout([...files], (listed) =>
      note(
        'warning',
        `${tool} was not applied to ${listed}: ${cause}. Run '${COMMANDS[tool]}' on the changed files, and review the result.`,
      ),
    ),
    isLocal: true,
  }));
}
