/**
 * Makes sure that a subscriber's process has the joined pool, from which a claim gets its connections. A worker that
 * only sends mail may be a process of its own, and may never have loaded the database.
 */
import { isPoolCall, POOL_CALL } from '../../../../core/scope-names.js';
import { note } from '../../../../core/note.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction } from '../../../../editing/ast.js';
import type { Verdict } from '../../../engine/verdict.js';
import type { Code } from '../../reading/code/code.js';
import { findInSources, importsOf, oncePerService, sourcesOf } from '../../reading/code/sources.js';
import { fileOf } from '../../reading/code/steps.js';
import type { ScopeEdits } from '../../writing/edits/scope-edits.js';
import type { Work } from './region.js';

/** These connect at their first query, so loading their module is enough. */
const CONNECTS_ON_DEMAND = /^(?:pg|mysql2|knex|kysely|drizzle|prisma|sequelize)$/;

const listImporters = oncePerService((code, _: null) => {
  const importers = new Map<string, string[]>(sourcesOf(code).map(({ file }) => [file, []]));
  for (const source of sourcesOf(code))
    for (const imported of importsOf(code.project, source)) importers.get(imported)?.push(source.file);
  return importers;
});

/** Returns the files that load one of these, directly or not, and these themselves. */
function listLoaders(code: Code, files: readonly string[]): ReadonlySet<string> {
  const found = new Set(files);
  // The loop also visits the files that it adds.
  for (const file of found) for (const importer of listImporters(code, null).get(file) ?? []) found.add(importer);
  return found;
}

export function loadPool({ code: own, fn, subscriber }: Work, edits: ScopeEdits, verdict: Verdict): void {
  const code = own.withLibraries();
  const joins = findInSources(code, new RegExp(POOL_CALL), ts.isIdentifier).filter(({ text }) => isPoolCall(text));
  const call = joins[0]?.text;
  if (call === undefined) return;
  const joined = listLoaders(code, joins.map(fileOf));
  const { sandbox } = subscriber;
  const loaders = listLoaders(code, [fileOf(fn)]);
  const isEntry = (file: string): boolean => listImporters(code, null).get(file)?.length === 0;
  const entry = (sandbox === undefined ? [...loaders].filter(isEntry) : [sandbox]).find((file) => !joined.has(file));
  if (entry === undefined) return;
  const isLoadable = (join: ts.Node): boolean =>
    ts.isCallExpression(join.parent) &&
    runsAtLoad(join) &&
    !loaders.has(fileOf(join)) &&
    onlyDeclares(join.getSourceFile());
  const join = CONNECTS_ON_DEMAND.test(code.context.service.orm ?? '') ? joins.find(isLoadable) : undefined;
  if (join !== undefined) {
    edits.loadFile(fn, fileOf(join));
    const text = `'${entry}' now loads '${fileOf(join)}' for the inbox, so its process needs the database's settings.`;
    verdict.notes.add(note('deploy', text));
    return;
  }
  if (sandbox !== undefined) {
    verdict.refuse(
      'no-data-source',
      `'${sandbox}' runs in a process of its own, which has no database for the inbox. Connect to the database and call '${call}' in that file, or in one that it imports.`,
    );
    return;
  }
  const text = `'${entry}' loads '${subscriber.name}', but not the call of '${call}'. If it runs as a process of its own, connect to the database and call '${call}' there too. Until then no duplicate is skipped, and an error is logged.`;
  verdict.notes.add(note('warning', text));
}

/** True at the top of a module, and in a factory that is called there: `const db = cached ?? createClient()`. */
function runsAtLoad(node: ts.Node): boolean {
  const fn = enclosingFunction(node);
  if (fn === null) return true;
  const name = ts.getNameOfDeclaration(fn)?.getText();
  return callsIn(fn.getSourceFile()).some(
    (call) => enclosingFunction(call) === null && call.expression.getText() === name,
  );
}

/** Whether loading a module starts nothing, such as a server or a migration. Listeners and the join do not count. */
function onlyDeclares(source: ts.SourceFile): boolean {
  const isSetUp = ({ expression }: ts.ExpressionStatement): boolean => {
    if (!ts.isCallExpression(expression)) return ts.isBinaryExpression(expression) || ts.isStringLiteral(expression);
    return /^(?:joinPool|registerDatabase|require)$|\.(?:\$?on|config|setTypeParser)$/.test(
      expression.expression.getText(),
    );
  };
  return source.statements.filter(ts.isExpressionStatement).every(isSetUp) && !source.text.includes('.listen(');
}
