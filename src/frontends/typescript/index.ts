import { findSpecifiers } from '../../core/import-specifiers.js';
import { ts } from '../../core/typescript.js';
import type { Frontend, Reading } from '../../ir/frontend.js';
import { skipIfTooLarge } from '../../ir/readings.js';
import { buildOf } from '../../workspace/package.js';
import { findAnswerUse } from './answer-ranges.js';
import { builtBy } from './built.js';
import { readFacts } from './facts.js';
import { withoutFlow } from './flow.js';
import { findMarkedComments } from './marked-comments.js';
import { isScript, parseScript, syntaxErrorOf } from './parse.js';
import { moduleLinks } from './resolve-modules.js';
import { findSources, isTestSuite } from './sources.js';

let version: string | undefined;

/** TypeScript and JavaScript, read by the TypeScript compiler's parser. */
export const typescriptFrontend: Frontend = {
  isSource: isScript,
  findSources,
  isTestSuite,
  scanImports: findSpecifiers,
  read: readSource,
  version: () => (version ??= [buildOf('frontends'), buildOf('ir'), ts.version].join('\0')),
  linkModules: moduleLinks,
  findMarkedComments: (file, text, mark) => findMarkedComments(parseScript(file, text), mark),
  findAnswerUse: (text, span, signal) => findAnswerUse(parseScript(span.file, text), span, signal),
};

function readSource(file: string, text: string): Reading {
  const skipped = skipIfTooLarge(file, text);
  if (skipped !== null) return skipped;
  const built = builtBy(file, text);
  if (built !== null)
    return {
      skipped: {
        file,
        reason: 'built',
        message: `'${file}' is ${built}. It is passed over: its sources are what is to be read.`,
      },
    };
  try {
    const source = parseScript(file, text);
    const error = syntaxErrorOf(source);
    if (error === null) return { facts: readFacts(file, source) };
    const plain = withoutFlow(text);
    return plain === null ? unparsable(file, `line ${error.line}: ${error.text}`, error.line) : readSource(file, plain);
  } catch (error) {
    // Nesting deeper than the stack: the file is passed over, the scan goes on.
    return unparsable(
      file,
      error instanceof RangeError
        ? 'it nests code too deeply.'
        : error instanceof Error
          ? error.message
          : String(error),
    );
  }
}

function unparsable(file: string, error: string, line?: number): Reading {
  return {
    skipped: {
      file,
      ...(line !== undefined && { line }),
      reason: 'unparsable',
      message: `'${file}' can't be parsed: ${error}`,
    },
  };
}
