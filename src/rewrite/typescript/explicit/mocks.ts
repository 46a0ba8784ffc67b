/**
 * Finds a test that runs a handler with a mock in place of its transaction, or of the function that owns it. Such a mock
 * may never call the callback that gets the `store`, while the original publish stood behind it.
 */
import { findSpecifiers } from '../../../core/import-specifiers.js';
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { isSource, isTestFile, type Project } from '../../../editing/project.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { importsOf } from '../reading/code/sources.js';
import { fileOf } from '../reading/code/steps.js';
import { importOf } from '../reading/values/client-source.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { importedAs } from '../writing/project-tests/publish-tests.js';

const MAKES_MOCK = String.raw`(?:(?:jest|vi|mock|sinon|sandbox|jasmine)\s*\.|\w*(?:[mM]ock|[sS]tub|[fF]ake|[sS]py)|(?:async\s*)?(?:function\b|(?:\([^()]*\)|\w+)\s*=>))`;
const MOCKED_MODULE = /\b(?:\w*[mM]ock(?:Module|\.module)?|replace)\(\s*['"]([^'"]+)['"]/g;
const REPLACED_IMPORTS = /\b(?:proxyquire|esmock|rewiremock)\b/;
/** Captures the class of `mockDeep<PrismaClient>()` and `createStubInstance(Shelf)`. */
const MOCKED_CLASS = /\b(?:mock(?:Deep)?|createMock|createStubInstance|createSpyFromClass)\s*[<(]\s*([A-Z]\w*)/g;
const MOCKS_DEPENDENCIES = /\buseMocker\(|\bTestBed\.(?:create|solitary)\(/;
const DATABASE_CLASS = /Prisma|DataSource|EntityManager|Sequelize|Knex|Kysely|Database|Connection|Pool|Repository/;

/** `calls` lead from the handler in `file` to the transaction, and end with the one that opens it. */
export function findMockingTest(code: Code, file: string, calls: readonly ts.CallExpression[]): string | undefined {
  return listTestsLoading(code.project, file).find((test) => calls.some((call) => mocksCall(code, test, call)));
}

function mocksCall(code: Code, test: string, call: ts.CallExpression): boolean {
  const { project } = code;
  const text = project.text(test) ?? '';
  const name = RegExp.escape(methodOf(call) || call.expression.getText());
  const member = String.raw`(?<![\w$])${name}`;
  const mocksMember = new RegExp(
    [
      String.raw`${member}['"]?\s*[:=]\s*${MAKES_MOCK}`,
      String.raw`(?<!function\s+)${member}\([^()]*\)\s*\{`,
      String.raw`${member}(?: as [^)]*)?\)?\s*\.(?:mock[A-Z]|resolves|returns|callsFake)`,
      String.raw`\b(?:spyOn|stub|replace|method)\([^,]+,\s*['"]${name}['"]`,
    ].join('|'),
  );
  if (mocksMember.test(text)) return true;
  const callees = calleeFunctions(code, call);
  const classes = callees.flatMap((fn) => ts.findAncestor(fn, ts.isClassLike)?.name?.text ?? []);
  const isOwn = (type: string): boolean => (callees.length > 0 ? classes.includes(type) : DATABASE_CLASS.test(type));
  const isInjected = /^this\.[\w$]+\./.test(call.expression.getText());
  if (isInjected && MOCKS_DEPENDENCIES.test(text)) return true;
  if ([...text.matchAll(MOCKED_CLASS)].some(([, type = '']) => isOwn(type))) return true;
  const mocked = REPLACED_IMPORTS.test(text)
    ? [...text.matchAll(/['"]([^'"\s]+)['"]\s*:/g)]
    : [...text.matchAll(MOCKED_MODULE)];
  const modules = listModules(code, call, callees);
  return mocked.some(([, specifier = '']) =>
    [test, fileOf(call)].some((from) => modules.includes(project.resolve(specifier, from) ?? specifier)),
  );
}

/** Returns the files and packages that the function of a call comes from. */
function listModules(code: Code, call: ts.CallExpression, callees: readonly ts.Node[]): readonly string[] {
  const root = /^[\w$]*/.exec(call.getText())?.[0] ?? '';
  const imported = importOf(code, call.getSourceFile(), root);
  const callee = code.resolved(call)?.callee;
  return [
    ...callees.map(fileOf),
    ...(imported === null ? [] : ['file' in imported ? imported.file : imported.package]),
    ...(callee?.kind === 'external' ? [callee.module] : []),
  ].filter((module) => module !== fileOf(call));
}

/** Returns the tests that load a file, also through others, with their helpers and the files that set up all tests. */
function listTestsLoading(project: Project, file: string): readonly string[] {
  const importers = mapImporters(project);
  const loading = new Set([file]);
  for (const each of loading) for (const importer of importers.get(each) ?? []) loading.add(importer);
  // A test runner may have aliases of its own.
  const tests = new Set([...loading, ...project.filesMentioning(importedAs(file))].filter(isTestFile));
  if (tests.size === 0) return [];
  for (const each of project.workspace.files())
    if (/(?:jest|vitest|test)s?\W.*setup|setup\W?(?:jest|test)/i.test(each) && isSource(each)) tests.add(each);
  for (const test of tests)
    for (const specifier of findSpecifiers(project.text(test) ?? '')) {
      const helper = project.resolve(specifier, test);
      if (helper !== null && isTestFile(helper)) tests.add(helper);
    }
  return [...tests];
}

const mapImporters = oncePerObject((project: Project): ReadonlyMap<string, readonly string[]> => {
  const importers = new Map<string, string[]>();
  const sources = project.workspace.files().filter(isSource);
  const loaded = new Set(sources.filter(isTestFile));
  for (const file of loaded) {
    const text = project.text(file) ?? '';
    const replaced = [...text.matchAll(/\b(?:proxyquire|esmock|rewire)\(\s*['"]([^'"]+)/g)].flatMap(
      ([, specifier = '']) => project.resolve(specifier, file) ?? [],
    );
    for (const target of [...importsOf(project, { file, text }), ...replaced]) {
      importers.getOrInsertComputed(target, () => []).push(file);
      loaded.add(target);
    }
  }
  return importers;
});
