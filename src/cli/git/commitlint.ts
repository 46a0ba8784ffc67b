/** Fits a commit message to commitlint's conventional rules, where the repository's hook would otherwise reject it. */
import { fileAt, git } from '../../workspace/git.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';

/** For the subject and for each line of the body. https://commitlint.js.org/reference/rules.html */
const MAX_LENGTH = 100;

export const PLAIN_PREFIX = 'outbox: ';
/** `fix` is a type in both the conventional and the Angular configuration. */
export const CONVENTIONAL_PREFIX = 'fix(outbox): ';

export async function fitToRepository(cwd: string, message: string): Promise<string> {
  if (!(await usesCommitlint(cwd))) return message;
  const [subject = '', ...body] = message.split('\n');
  return [shorten(subject.replace(/^(outbox|inbox): /, 'fix($1): ')), ...body.flatMap(breakLine)].join('\n');
}

async function usesCommitlint(cwd: string): Promise<boolean> {
  const root = await git(cwd, ['rev-parse', '--show-toplevel']);
  const configurations = await git(root, ['ls-files', '--', 'commitlint.config.*', '.commitlintrc*']);
  if (configurations !== '') return true;
  return 'commitlint' in toObject(parseLooseJson((await fileAt(root, 'HEAD', 'package.json')) ?? ''));
}

function shorten(subject: string): string {
  return subject.length > MAX_LENGTH ? `${subject.slice(0, MAX_LENGTH - 1)}…` : subject;
}

/** Breaks between words where it can, and indents the rest. */
function breakLine(line: string): readonly string[] {
  if (line.length <= MAX_LENGTH) return [line];
  const indent = /^ */.exec(line)?.[0] ?? '';
  const width = MAX_LENGTH - indent.length - 2;
  const parts = line.match(new RegExp(String.raw`\S.{0,${width - 1}}(?=\s|$)|\S{${width}}`, 'g')) ?? [];
  return parts.map((part, at) => `${indent}${at === 0 ? '' : '  '}${part}`);
}
