import { ts } from '../core/typescript.js';
import { refuseEdit } from './refusal.js';
import type { EditSet, NeededImport } from './edits.js';
import { declaredNames, moduleNames } from './scope.js';
import { quoted } from './style.js';

/** Whether a file is JavaScript without `import` or `export`. */
export function isCommonJs(source: ts.SourceFile): boolean {
  return /\.c?jsx?$/.test(source.fileName) && !ts.isExternalModule(source);
}

/** Adds `const { … } = require(…)` after the requires at the top of a file, or extends the one that it has. Names that it has already are left alone. */
export function addRequires(edits: EditSet, file: string, needed: readonly NeededImport[]): void {
  const { source, style } = edits.open(file);
  const lines = [...Map.groupBy(needed, ({ module }) => module)].flatMap(([module, imports]) => {
    const same = source.statements.filter((statement) => requiredBy(statement)?.replace(/\.js$/, '') === module);
    const names = [...new Set(imports.map(({ name }) => name))].filter(
      (name) => !same.flatMap(declaredNames).includes(name),
    );
    const taken = names.find((name) => moduleNames(source).has(name));
    if (taken !== undefined) refuseEdit('name-taken', `'${taken}' means something else in ${file}. Rename it there.`);
    if (names.length === 0) return [];
    const last = same
      .map(destructuredBy)
      .find((pattern) => pattern !== null)
      ?.elements.at(-1);
    if (last === undefined)
      return `const { ${names.join(', ')} } = require(${quoted(style, module)})${style.semicolon}`;
    const gap = /\r?\n[ \t]*$/.exec(source.text.slice(last.pos, last.getStart()))?.[0] ?? ' ';
    edits.insert(file, last.end, names.map((name) => `,${gap}${name}`).join(''));
    return [];
  });
  insertRequires(edits, file, lines);
}

/** Returns the pattern of `const { a } = require(…)`, if more names can go into it. */
function destructuredBy(statement: ts.Statement): ts.ObjectBindingPattern | null {
  const { name, initializer } = (ts.isVariableStatement(statement) && statement.declarationList.declarations[0]) || {};
  if (name === undefined || !ts.isObjectBindingPattern(name) || name.elements.some((each) => each.dotDotDotToken))
    return null;
  return initializer !== undefined && ts.isCallExpression(initializer) && ts.isIdentifier(initializer.expression)
    ? name
    : null;
}

/** Loads modules for their effect, after the file's last import or leading require, unless it loads them already. */
export function addLoads(edits: EditSet, file: string, modules: readonly string[]): void {
  const { source, text, style } = edits.open(file);
  const imports = source.statements.filter(ts.isImportDeclaration);
  // The compiler drops an import whose names are not used as values, so only a bare one counts.
  const loaded = [
    ...source.statements.map(requiredBy),
    ...imports
      .filter((each) => each.importClause === undefined)
      .map((each) => each.moduleSpecifier.getText().slice(1, -1)),
  ];
  const missing = modules.filter((module) => !loaded.includes(module)).map((module) => quoted(style, module));
  if (isCommonJs(source))
    return insertRequires(
      edits,
      file,
      missing.map((module) => `require(${module})${style.semicolon} // ${whyLoaded(module)}`),
    );
  const last = imports.at(-1);
  for (const line of missing.map((module) => `import ${module}${style.semicolon} // ${whyLoaded(module)}`)) {
    if (last === undefined) edits.insert(file, source.statements[0]?.getStart() ?? 0, line + style.eol);
    else {
      const end = ts.getTrailingCommentRanges(text, last.end)?.at(-1)?.end ?? last.end;
      edits.insert(file, end, style.eol + line + endLine(edits, file, end));
    }
  }
}

/** An import without names looks unused. */
function whyLoaded(module: string): string {
  if (module.includes('/join-shared')) return 'Lets scopes use the shared pool.';
  if (!/\/(?:enlist|capture)\b/.test(module)) return 'Gives the inbox its database.';
  return `Lets scopes see the ${module.includes('/enlist') ? 'queries' : 'messages'} of libraries.`;
}

/** A new line may end in a comment, which must not swallow code that follows in the same line. */
function endLine(edits: EditSet, file: string, at: number): string {
  const { text, style } = edits.open(file);
  return /^[ \t]*\S/.test(text.slice(at)) ? style.eol : '';
}

function insertRequires(edits: EditSet, file: string, lines: readonly string[]): void {
  if (lines.length === 0) return;
  const { source, text, style } = edits.open(file);
  // `require('knex')(config)` may be about to use what is required here.
  const isWrapped = (statement: ts.Statement): boolean =>
    edits
      .all()
      .some(
        (edit) =>
          edit.file === file &&
          edit.text.endsWith('(') &&
          edit.start >= statement.getStart() &&
          edit.start < statement.end,
      );
  const count = source.statements.findIndex((statement) => !isOfHead(statement) || isWrapped(statement));
  const last = source.statements[count - 1];
  if (last === undefined)
    return edits.insert(file, source.statements[0]?.getStart() ?? 0, [...lines, '', ''].join(style.eol));
  const end = ts.getTrailingCommentRanges(text, last.end)?.at(-1)?.end ?? last.end;
  edits.insert(file, end, ['', ...lines].join(style.eol) + endLine(edits, file, end));
}

/** Returns the last statement after which a new import or require may be put, if there is one. */
export function findLastImport(source: ts.SourceFile): ts.Statement | undefined {
  if (!isCommonJs(source)) return source.statements.findLast(ts.isImportDeclaration);
  return source.statements[source.statements.findIndex((statement) => !isOfHead(statement)) - 1];
}

function isOfHead(statement: ts.Statement): boolean {
  return (
    requiredBy(statement) !== null || (ts.isExpressionStatement(statement) && ts.isStringLiteral(statement.expression))
  );
}

function requiredBy(statement: ts.Statement): string | null {
  const isPlain = ts.isVariableStatement(statement) || ts.isExpressionStatement(statement);
  return isPlain ? (/^(?:[^=(]*=\s*)?require\((['"])(.*?)\1\)/.exec(statement.getText())?.[2] ?? null) : null;
}

export function isRequire(node: ts.Node): node is ts.CallExpression & { readonly expression: ts.Identifier } {
  return ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'require';
}

/** Returns the specifier of `require('x')`, and null for any other node. */
export function requiredModule(node: ts.Node | undefined): string | null {
  const [specifier] = node !== undefined && isRequire(node) ? node.arguments : [];
  return specifier !== undefined && ts.isStringLiteralLike(specifier) ? specifier.text : null;
}
