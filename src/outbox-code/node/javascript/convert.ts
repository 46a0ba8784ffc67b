import { oncePerText } from '../../../core/memo.js';
import type { NewFile } from '../../../core/outcome.js';
import type { CodeStyle } from '../code-style.js';
import { toCommonJs } from './commonjs.js';
import { lowerSyntax } from './lower-syntax.js';
import { stripTypes } from './strip-types.js';

// Most templates are the same for every service of a repository.
const withoutTypes = oncePerText(stripTypes);
const inOldSyntax = oncePerText(lowerSyntax);
const asCommonJs = oncePerText(toCommonJs);
const withJsNames = oncePerText((text) => text.replace(/(?<=[a-z])\.ts\b/g, '.js'));

/** Returns generated TypeScript files in the project's language. JavaScript leaves out those that only declare types. */
export function inLanguage(files: readonly NewFile[], style: CodeStyle): NewFile[] {
  const { language = 'ts', quotes } = style;
  if (language === 'ts') return [...files];
  return files.flatMap(({ file, content }) => {
    const module = withoutTypes(content);
    if (module.replace(/\/\*[^]*?\*\/|\/\/.*/g, '').trim() === '') return [];
    const modern = language === 'esm' ? `${module.trimEnd()}\n` : asCommonJs(module);
    const text = style.needsOldSyntax === true ? inOldSyntax(modern) : modern;
    return [
      {
        file: file.replace(/\.ts$/, '.js'),
        content:
          quotes === 'double' && !/from '|= '/.test(content) ? text.replace(/^'use strict'/, '"use strict"') : text,
      },
    ];
  });
}

/** Returns a template whose comments and messages name the generated files with the project's extension. */
export function withFileNames(text: string, { language = 'ts' }: Pick<CodeStyle, 'language'>): string {
  return language === 'ts' ? text : withJsNames(text);
}
