import { stripVTControlCharacters } from 'node:util';

const maxLines = 12;

/** How test runners begin the report of a failure. An error before it may be one that a passing test has logged. */
const reportStart = /^\s*(?:FAIL\b|\d+ failing$|not ok\b|✖ failing tests|There (?:was|were) \d+ (?:error|failure))/;
const anyError = /(?:Error|Exception)\b|\berror\b/;
const stackFrame = /^\s+at .*(?::\d+\)?|<anonymous>\)?)$/;

/** Returns the first failure in a command's output, with one frame of each stack. Without one, it returns the end. */
export function findErrorLines(output: readonly string[]): readonly string[] {
  const lines = output
    .map((line) => stripVTControlCharacters(line).trimEnd())
    .filter((line) => line !== '')
    .filter((line, at, all) => !stackFrame.test(line) || !stackFrame.test(all[at - 1] ?? ''));
  const start = [reportStart, anyError].map((mark) => lines.findIndex((line) => mark.test(line))).find((at) => at >= 0);
  return start === undefined ? lines.slice(-maxLines) : lines.slice(start, start + maxLines);
}
