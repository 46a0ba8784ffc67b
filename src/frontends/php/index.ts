import { applies, type DisabledHeuristics } from '../../core/heuristic.js';
import type { SkippedFile } from '../../core/report.js';
import type { FileFacts } from '../../ir/facts.js';
import type { Frontend, Reading } from '../../ir/frontend.js';
import { commonFolders, type ModuleLinks } from '../../ir/modules.js';
import { skipIfTooLarge } from '../../ir/readings.js';
import { buildOf } from '../../workspace/package.js';
import { readFacts } from './facts.js';
import { TEST_FILE } from './heuristics.js';
import { findMarkedComments } from './marked-comments.js';
import { packTree } from './packed-tree.js';
import { parsePhp } from './parse.js';
import { lineOf } from './syntax.js';
import { isInstalledOrCompiled } from '../../workspace/php-sources.js';

/** Configuration, migrations and tools' settings are not the application's code. */
const NOT_APPLICATION =
  /(?:^|\/)DoctrineMigrations\/|(?:^|\/)(?<!(?:^|\/)src\/(?:.*\/)?)(?:config|migrations|translations)\//;

let version: string | undefined;

/** PHP, read by tree-sitter. A class does not say where its dependencies are, so all files are read and then linked. */
export const phpFrontend = {
  isSource: (file: string): boolean => file.endsWith('.php'),
  findSources: (files: readonly string[], disabled: DisabledHeuristics): readonly string[] =>
    files.filter(
      (file) =>
        file.endsWith('.php') &&
        !isInstalledOrCompiled(file) &&
        !NOT_APPLICATION.test(file) &&
        !applies(TEST_FILE, file, disabled),
    ),
  read: readSource,
  version: () => (version ??= [buildOf('frontends'), buildOf('ir'), 'php'].join('\0')),
  findMarkedComments: (_file, text, mark) => findMarkedComments(parsePhp(text), mark),
  // The inbox takes the work as a closure, so what depends on its answer is the call itself.
  findAnswerUse: (_text, span) => ({ ranges: [span], passes: null }),
} satisfies Partial<Frontend>;

function readSource(file: string, text: string): Reading {
  const skipped = skipIfTooLarge(file, text);
  if (skipped !== null) return skipped;
  const tree = parsePhp(text);
  try {
    const facts = readFacts(file, tree);
    // The innermost error is nearest to the mistake.
    const error = tree.errors.toSorted((a, b) => a.end - b.end || b.start - a.start)[0];
    return error === undefined
      ? { facts: { ...facts, tree: packTree(tree) } }
      : { facts, problem: syntaxError(file, lineOf(tree, error.start)) };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return { skipped: { file, reason: 'unparsable', message: `'${file}' can't be parsed: it nests code too deeply.` } };
  }
}

function syntaxError(file: string, line: number): SkippedFile {
  return { file, reason: 'unparsable', line, message: `'${file}' can't be parsed: syntax error in line ${line}.` };
}

/** Resolves a class or function to the file that declares it. Of several, the nearest wins: each application has its own `App\Kernel`. */
export function linkDeclarations(files: Iterable<FileFacts>): ModuleLinks {
  const declared = Map.groupBy(
    [...files].flatMap(({ file, exports }) => exports.map(({ name }) => ({ name, file }))),
    ({ name }) => name,
  );
  return {
    resolve: (name, from) => {
      const all = declared.get(name) ?? [];
      const nearest =
        all.length < 2 ? all : all.toSorted((a, b) => commonFolders(b.file, from) - commonFolders(a.file, from));
      return nearest[0]?.file ?? null;
    },
    leadsOut: () => false,
  };
}
