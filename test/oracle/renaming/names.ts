/** Draws names from the regular expressions and word lists of the rewriter's source, so that a new pattern is drawn too. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import { createRandom } from '../grammar.js';

export type Language = 'typescript' | 'php';

/** Returns the new name for an old one, the same each time. */
export type Namer = (name: string) => string;

const INNERMOST_GROUP = /(\w*)\(([^()]*)\)(\??)(\w*)/;

/** Returns the words that a regular expression spells: `log` and `logger` for `^log(?:ger)?$`. */
function expand(pattern: string): string[] {
  let text = pattern
    .replace(/\\./g, ' ')
    .replace(/\[([a-z])\1\]/gi, '$1')
    .replace(/\[[^\]]*\]/g, ' ')
    .replace(/\(\?(?:<\w+>|<?[:=!])/g, '(')
    .replace(/(\w)\?/g, '($1)?');
  while (INNERMOST_GROUP.test(text))
    text = text.replace(INNERMOST_GROUP, (...[, before, choices, optional, after]: string[]) =>
      [...choices.split('|'), ...(optional === '' ? [] : [''])].map((each) => before + each + after).join('|'),
    );
  return text.match(/[a-z]\w+/gi) ?? [];
}

/** Returns the words of each pattern and list in a source file. */
export function harvest(source: string): string[][] {
  const lists: string[][] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isRegularExpressionLiteral(node)) lists.push(expand(node.text.replace(/\w*$/, '')));
    else if (ts.isArrayLiteralExpression(node))
      lists.push(node.elements.filter(ts.isStringLiteral).flatMap(({ text }) => /^[a-z]\w+$/i.exec(text) ?? []));
    else if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) {
      const isList = /\w\|\w/.test(node.text) || source.startsWith('.split(', node.end);
      if (isList) lists.push(expand(node.text));
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile('source.ts', source, ts.ScriptTarget.Latest));
  return lists.filter((words) => words.length > 0);
}

const harvested = new Map<Language, string[][]>();

function readLists(language: Language): string[][] {
  const cwd = path.join(import.meta.dirname, '../../../src/rewrite');
  const files = globSync('**/*.ts', { cwd, ignore: [language === 'php' ? 'typescript/**' : 'php/**'] });
  return files.sort().flatMap((file) => harvest(readFileSync(path.join(cwd, file), 'utf8')));
}

const capitalize = (word: string): string => word[0].toUpperCase() + word.slice(1);

const forms: readonly ((word: string) => string)[] = [
  (word) => word,
  (word) => word,
  (word) => word[0].toLowerCase() + word.slice(1),
  (word) => `order${capitalize(word)}`,
  (word) => `${word}Order`,
  (word) => `en${word.toLowerCase()}`,
];

/** No two names get the same new one, even in another case. `isTaken` rules out those that would change what the code does. */
export function createNamer(language: Language, seed: number, isTaken: (name: string) => boolean): Namer {
  const lists = harvested.getOrInsertComputed(language, () => readLists(language));
  const random = createRandom(seed + 0.03125);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)];
  const names = new Map<string, string>();
  const drawn = new Set<string>();
  const draw = (): string => {
    const name = pick(forms)(pick(pick(lists)));
    if (isTaken(name) || drawn.has(name.toLowerCase())) return draw();
    drawn.add(name.toLowerCase());
    return name;
  };
  return (name) => names.getOrInsertComputed(name, draw);
}
