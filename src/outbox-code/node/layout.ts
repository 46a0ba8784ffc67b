// Points the imports of generated files to the package, or to the place of another generated file.
import path from 'node:path';
import { isRelative, replaceSpecifiers } from '../../core/import-specifiers.js';
import type { NewFile } from '../../core/outcome.js';
import { isSettingsFile, pathInLayout, type Layout } from '../../workspace/layout.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { toSpecifier } from '../../workspace/runtime-modules.js';
import { ANY_PACKAGE_NAME, isPackageSource, packageName, packageSources } from '../../workspace/runtime-package.js';
import { hasTemplate } from '../common/files.js';
import type { CodeStyle } from './code-style.js';

/** Takes files that are named, and import each other, as if the runtime's modules lay in the outbox folder. */
export function inLayout(service: Layout, files: readonly NewFile[], style: CodeStyle): NewFile[] {
  const placeOf = (file: string): string => {
    if (!isInFolder(file, service.outbox)) return file;
    const name = path.posix.relative(service.outbox, file);
    // A route may import a file that the project itself keeps in the outbox folder.
    const stem = withoutExtension(name);
    return stem === 'relay/database' || hasTemplate(`outbox/${stem}.ts`) ? pathInLayout(service, name) : file;
  };
  return files.map(({ file, content }) => {
    const linked = replaceSpecifiers(content, (specifier) =>
      isRelative(specifier)
        ? specifierInLayout(style, placeOf(file), placeOf(joinPath(file, '..', specifier)))
        : specifier,
    );
    return {
      file: placeOf(file),
      content: withSettingsImport(service, { file: placeOf(file), content: linked }, style),
    };
  });
}

/** Returns the text of a file so that it loads the settings before it loads the package. */
export function withSettingsImport(service: Layout, { file, content }: NewFile, style: CodeStyle): string {
  const loads = (line: string): boolean => ANY_PACKAGE_NAME.test(line) && !/^import type |^ *\/?\*/.test(line);
  if (isSettingsFile(file) || !content.split('\n').some(loads)) return content;
  const at = Math.max(content.search(/^(?:import |const |require\(|export |exports\.)/m), 0);
  return content.slice(0, at) + importSettings(service, file, style) + content.slice(at);
}

/** Returns the statement by which a file configures the package. */
export function importSettings(service: Layout, from: string, style: CodeStyle): string {
  const specifier = toSpecifier(from, pathInLayout(service, `runtime-settings${style.importExtension}`));
  const quoted = style.quotes === 'double' ? `"${specifier}"` : `'${specifier}'`;
  return style.language === 'cjs' ? `require(${quoted});\n` : `import ${quoted};\n`;
}

/** Returns the specifier by which a file imports a generated one. `target` has the extension that the specifier needs. */
export function specifierInLayout(style: Pick<CodeStyle, 'packageName'>, from: string, target: string): string {
  if (!isPackageSource(target)) return toSpecifier(from, target);
  return (style.packageName ?? packageName) + withoutExtension(target).slice(packageSources.length);
}

export function withoutExtension(file: string): string {
  return file.replace(/\.[jt]s$/, '');
}
