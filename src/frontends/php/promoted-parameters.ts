/**
 * Reads the promoted parameters that the grammar rejects. It knows one visibility followed by `readonly`, while PHP takes
 * `public private(set)`, `final` and `readonly` in any order, and a hook alone. They are parsed as plain parameters, and restored in the tree.
 */
import type { Range } from '../../ir/facts.js';
import type { PhpNode } from './syntax.js';

interface Modifier extends Range {
  readonly type: 'visibility_modifier' | 'readonly_modifier' | 'final_modifier';
  /** A parameter has at most one modifier of each group. */
  readonly group: string;
}

export interface PromotedParameter {
  /** The offset of its variable. */
  readonly at: number;
  readonly modifiers: readonly Modifier[];
  readonly hooks: Range | null;
}

const CONSTRUCTOR = /\bfunction\s+&?\s*__construct\s*\(/gi;
const TOKEN =
  /\/\*[^]*?\*\/|(?:\/\/|#(?!\[)).*|'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"|\w+\([sS][eE][tT]\)|[$\\\w]+|[()[\]{},]/g;

/** Returns the parameters of a file's constructors that the grammar cannot parse. */
export function findPromotedParameters(text: string): readonly PromotedParameter[] {
  return [...text.matchAll(CONSTRUCTOR)]
    .flatMap((match) => readParameters(text, match.index + match[0].length))
    .filter((parameter) => isValid(parameter) && !isInGrammar(parameter));
}

function readParameters(text: string, from: number): readonly PromotedParameter[] {
  const parameters: PromotedParameter[] = [];
  const tokens = new RegExp(TOKEN);
  tokens.lastIndex = from;
  let modifiers: Modifier[] = [];
  let at: number | null = null;
  let hooks: Range | null = null;
  let hooksStart = 0;
  let depth = 0;
  for (const { 0: token, index: start } of text.matchAll(tokens)) {
    const end = start + token.length;
    if (depth === 0 && (token === ',' || token === ')')) {
      if (at !== null) parameters.push({ at, modifiers, hooks });
      if (token === ')') break;
      [modifiers, at, hooks] = [[], null, null];
    } else if ('([{'.includes(token)) {
      if (depth === 0) hooksStart = start;
      depth += 1;
    } else if (')]}'.includes(token)) {
      depth -= 1;
      if (depth < 0) break;
      if (depth === 0 && token === '}') hooks = { start: hooksStart, end };
    } else if (depth === 0 && at === null) {
      if (token.startsWith('$')) at = start;
      else modifiers.push(...toModifiers(token.toLowerCase(), { start, end }));
    }
  }
  return parameters;
}

function toModifiers(word: string, range: Range): readonly Modifier[] {
  if (word === 'readonly' || word === 'final') return [{ ...range, type: `${word}_modifier`, group: word }];
  if (!/^(?:public|protected|private)(?:\(set\))?$/.test(word)) return [];
  return [{ ...range, type: 'visibility_modifier', group: word.endsWith(')') ? 'set' : 'get' }];
}

function isValid({ modifiers }: PromotedParameter): boolean {
  return new Set(modifiers.map(({ group }) => group)).size === modifiers.length;
}

function isInGrammar({ modifiers, hooks }: PromotedParameter): boolean {
  const types = modifiers.map(({ type }) => type).join();
  return types === '' ? hooks === null : /^visibility_modifier(?:,readonly_modifier)?$/.test(types);
}

/** Replaces their modifiers and hooks with spaces. */
export function maskPromotedParameters(text: string, parameters: readonly PromotedParameter[]): string {
  return parameters
    .flatMap(({ modifiers, hooks }): readonly Range[] => (hooks === null ? modifiers : [...modifiers, hooks]))
    .reduce((masked, { start, end }) => masked.slice(0, start) + ' '.repeat(end - start) + masked.slice(end), text);
}

/** Gives each masked parameter its type, range and modifiers back, in place. */
export function restorePromotedParameters(root: PhpNode, parameters: readonly PromotedParameter[]): void {
  for (const { at, modifiers, hooks } of parameters) {
    const node = findParameterAt(root, at);
    // The constructor was text in a string or a comment.
    if (node === undefined) continue;
    const added = modifiers.map(({ type, start, end }): PhpNode => ({
      type,
      field: null,
      start,
      end,
      children: [],
      parent: node,
    }));
    Object.assign(node, {
      type: 'property_promotion_parameter',
      start: Math.min(node.start, modifiers[0]?.start ?? node.start),
      end: hooks?.end ?? node.end,
      children: [...node.children, ...added].sort((a, b) => a.start - b.start),
    });
  }
}

function findParameterAt(root: PhpNode, at: number): PhpNode | undefined {
  let node: PhpNode | undefined = root;
  while (node !== undefined && node.type !== 'simple_parameter')
    node = node.children.find(({ start, end }) => start <= at && at < end);
  return node;
}
