// Reads the caller's source to see whether a publish is inside a `catch` or `finally`. A scope of one write assumes that such
// a message reports a failure, and does not announce the last write.
import { readFileSync } from 'fs';
import { URL } from 'url';
import { captureStack, listSitesInScope } from '../../prove/trace-text.js';

/** Comments, strings, a regular expression after an operator, the start of such a block or of a scope, and brackets. */
const tokens =
  /\/\/.*|\/\*[^]*?\*\/|(["'`])(?:\\[^]|(?!\1)[^\\])*\1|[=(,:!&|?]\s*\/(?![/*])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/|\.catch\s*\(|\b(?:catch|finally)\s*(?:\([^)]*\)\s*)?\{|\b(?:withOutbox|dualPublish|storeOnly)\b|[(){}]/g;

const known = new Map<string, boolean>();

/** `site` is `file:line:column`. Its file is read once. Returns false if that fails. */
export function isInFailurePath(site: string): boolean {
  if (!known.has(site)) known.set(site, isInBlock(site));
  return known.get(site) === true;
}

/** Tells the same of the code that is running. */
export function isCalledInFailurePath(): boolean {
  return listSitesInScope(captureStack()).some(isInFailurePath);
}

function isInBlock(site: string): boolean {
  try {
    return findOpenBrackets(readUpTo(site)).some((each) => each.length > 1);
  } catch {
    // The file is not deployed, or has a string that is too long for a regular expression. Neither may fail a publish.
    return false;
  }
}

function readUpTo(site: string): string {
  const [, file = '', line = '', column = ''] = /^(.*):(\d+):(\d+)$/.exec(site) ?? [];
  const lines = readFileSync(file.startsWith('file:') ? new URL(file) : file, 'utf8').split('\n', Number(line));
  const last = lines.pop() ?? '';
  return [...lines, last.slice(0, Number(column) - 1)].join('\n');
}

/** A bracket that opens such a block comes with its keyword. */
function findOpenBrackets(code: string): readonly string[] {
  const open: string[] = [];
  for (const token of code.match(tokens) ?? []) {
    if (token === ')' || token === '}') open.pop();
    else if (/^(?:[({]$|\.?catch|finally)/.test(token)) open.push(token);
    else if (token.startsWith('(')) open.push('(');
    // A block around the scope says nothing about the messages in it.
    else if (/^\w/.test(token)) open.fill('(');
  }
  return open;
}
