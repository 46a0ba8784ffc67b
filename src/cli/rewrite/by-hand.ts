/** Adds the way by hand to a rewrite that is refused, or that would not protect its handler. */
import { structuredPatch } from 'diff';
import { invocation, shellWord } from '../../core/invocation.js';
import { note } from '../../core/note.js';
import { canLoseEvent } from '../../core/protection.js';
import type { HandlerFindings } from '../../rewrite/engine/codemod.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import type { Prepared } from '../../rewrite/execute.js';
import { planTask, type HandTask } from '../../rewrite/task.js';
import type { Change } from '../../workspace/sink.js';

export const NO_PATCH = 'No patch of this handler can work until this has changed:';
export const NOT_AS_IT_STANDS = 'There is no ready patch for this code as it stands.';

/** The refusals that no patch by hand would lift. */
const NEED_NO_PATCH: ReadonlySet<string> = new Set([
  'no-outbox',
  'already-there',
  'nothing-to-rewrite',
  'gate-not-met',
  'in-process',
]);

/** `subject` names the handler on the command line. */
export function withWayByHand(
  input: RewriteInput,
  findings: HandlerFindings,
  subject: string,
  prepared: Prepared,
): Prepared {
  const { reasons, protection, followUps } = prepared;
  const refusals = reasons.filter(({ code }) => code !== 'unanswered');
  const isLegacy = findings.every(({ stage, event }) => stage === 'legacy' && event === undefined);
  const isExposed = refusals.length > 0 || canLoseEvent(protection);
  if (!isLegacy || !isExposed || refusals.some(({ code }) => NEED_NO_PATCH.has(code))) return prepared;
  const command = `${invocation} explain ${shellWord(subject)} --format markdown`;
  if (reasons.length === 0)
    return { ...prepared, followUps: [...followUps, note('next', `To protect it by hand instead: ${command}`)] };
  const task = planTask(input, findings, (source) => `'${source}'`);
  if (task.blockers.length === 0) return { ...prepared, snippet: renderSnippet(task, subject, command) };
  const isSaid = (message: string): boolean => reasons.some((each) => each.message === message);
  const limits = task.blockers.map(({ message }) =>
    note('limit', isSaid(message) ? 'No patch by hand can work until that has changed.' : `${NO_PATCH} ${message}`),
  );
  return { ...prepared, snippet: undefined, followUps: [...followUps, ...limits] };
}

function renderSnippet({ patch, obstacles, steps, endsFinding }: HandTask, subject: string, command: string): string {
  const answers = (patch?.questions ?? []).map(({ id, answer }) => ` --answer ${shellWord(`${id}=${answer}`)}`);
  const complete = `${invocation} rewrite ${shellWord(subject)} --to dual-publish --write${answers.join('')}`;
  const ofSteps = [
    `${NOT_AS_IT_STANDS} ${obstacles[0]?.message ?? ''}`,
    ...steps.map((each, at) => `${at + 1}. ${each}`),
  ];
  return [
    ...(patch === null ? ofSteps.map(toComment) : patch.changes.flatMap(renderBlocks)),
    toComment(`Then run: ${endsFinding === true ? `${invocation} check` : complete}`),
    toComment(`For the whole task, with its rules: ${command}`),
  ].join('\n');
}

function toComment(sentence: string): string {
  return `// ${sentence.replace(/\s+/g, ' ')}`;
}

/** Returns the new lines of a file, each block after a comment that says where it goes. */
function renderBlocks({ file, before, after }: Change): readonly string[] {
  const { hunks } = structuredPatch(file, file, before ?? '', after ?? '', '', '', { context: 1 });
  return hunks.flatMap(({ oldStart, lines: all }) => {
    const lines = all.filter((line) => !line.startsWith('\\'));
    const [from, to] = [
      lines.findIndex((line) => !line.startsWith(' ')),
      lines.findLastIndex((line) => !line.startsWith(' ')),
    ];
    const changed = lines.slice(from, to + 1);
    const [first, count] = [oldStart + from, changed.filter((line) => !line.startsWith('+')).length];
    const where = count === 0 ? `before line ${first}` : `in place of lines ${first} to ${first + count - 1}`;
    return [
      toComment(`${file}, ${where}:`),
      ...changed.filter((line) => !line.startsWith('-')).map((line) => line.slice(1).trimEnd()),
    ];
  });
}
