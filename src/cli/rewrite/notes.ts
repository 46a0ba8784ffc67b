/** Orders the notes of one rewrite for the terminal: its protection, what else changes, and what the owner has to do. */
import { WARNING } from '../../rewrite/engine/secrets.js';

/** A note asks for something in a sentence that starts with one of these words. */
const TASK =
  /(?:^|[.:] )(?:Add|Await|Before|Check|Compile|Do not|Give|Keep|Let|Merge|Move|Narrow|Rebuild|Remove|Run|Send|Set|Take|Undo|Where the service|write down)\b/;

const USED_ANSWER = /^Answer (\S+=\S+): /;

export function isWarning(note: string): boolean {
  return note.startsWith(WARNING);
}

export function noteLines(notes: readonly string[]): readonly string[] {
  // The commit repeats each question; here the owner has just read it.
  const answers = notes.flatMap((note) => USED_ANSWER.exec(note)?.[1] ?? []);
  const next = notes.filter((note) => note.startsWith('Next: '));
  const warnings = notes.filter(isWarning);
  const rest = notes.filter((note) => !USED_ANSWER.test(note) && !next.includes(note) && !isWarning(note));
  const isTask = (note: string): boolean => !/^(?:Default|Protection|Committed)\b/.test(note) && TASK.test(note);
  const tasks = [...warnings, ...rest.filter(isTask)];
  return [
    ...rest.filter((note) => !isTask(note)).map((note) => note.replace(' To change that: ', '\n  To change that: ')),
    ...(answers.length === 0 ? [] : [`Answers used: ${answers.join(', ')}`]),
    ...(tasks.length === 0 ? [] : ['To do:', ...tasks.map((task) => `  - ${task}`)]),
    ...next,
  ];
}
