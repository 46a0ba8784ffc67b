/** Orders the notes of one rewrite for the terminal: its protection, what else changes, and what the owner has to do. */
import { toSentence, type Note, type NoteKind } from '../../core/note.js';

const TASKS: readonly NoteKind[] = ['warning', 'unrecovered', 'deploy', 'task', 'unchecked'];

/** `answers` are those that the rewrite rests on. The commit repeats each question; here the owner has just read it. */
export function noteLines(notes: readonly Note[], answers: Readonly<Record<string, string>> = {}): readonly string[] {
  const used = Object.entries(answers).map(([id, value]) => `${id}=${value}`);
  const tasks = TASKS.flatMap((wanted) => notes.filter(({ kind }) => kind === wanted));
  const others = notes.filter(({ kind }) => ![...TASKS, 'answer', 'next', 'limit'].includes(kind));
  return [
    ...others.map(toSentence),
    ...(used.length === 0 ? [] : [`Answers used: ${used.join(', ')}`]),
    ...(tasks.length === 0 ? [] : ['To do:', ...tasks.map((task) => `  - ${toSentence(task)}`)]),
    ...notes.filter(({ kind }) => kind === 'next').map(toSentence),
  ];
}
