import { keepingAnalyses } from '../src/analysis/recent.js';

const analyses = new Map();

/**
 * Lets the commands of a test file share analyses, as the wizard's do: one is reused if every file that it has read is the same.
 * `scan` always analyses for itself. So does a command on a terminal, where tests count the work by its progress lines.
 */
export async function analysingOnce<T>(command: () => Promise<T> | T): Promise<T> {
  return process.stderr.isTTY ? command() : keepingAnalyses(command, analyses);
}
