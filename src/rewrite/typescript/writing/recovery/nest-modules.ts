/** Reads from a Nest service's `@Module` decorators which classes are constructed in the same processes. */
import { findSpecifiers } from '../../../../core/import-specifiers.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, unwrap } from '../../../../editing/ast.js';
import type { Code } from '../../reading/code/code.js';
import { findInSources, isInSources, oncePerService } from '../../reading/code/sources.js';
import { fileOf } from '../../reading/code/steps.js';
import { classNamed } from '../../reading/values/client-tokens.js';

type Class = ts.ClassLikeDeclaration;

/** True if each application that may construct `user` is certain to construct `other` when it starts. */
export function startsWherever(code: Code, other: Class, user: Class): boolean {
  // A request scope spreads to all that inject its provider.
  if (isInSources(code, /\bScope\.(?:REQUEST|TRANSIENT)\b|@Inject\((?:REQUEST|CONTEXT)\)/)) return false;
  const homes = findModulesOf(code, other);
  const name = user.name?.text ?? '';
  const files = listModules(code, null).flatMap((each) =>
    each.getSourceFile().text.includes(name) ? fileOf(each) : [],
  );
  const roots = listRoots(code, null).filter(
    (root) => root === undefined || files.some((file) => listLoadedFiles(code, fileOf(root)).has(file)),
  );
  const constructsOther = (root: Class | undefined): boolean =>
    root !== undefined && homes.some((home) => listImportedModules(code, root).has(home));
  return roots.length > 0 && roots.every(constructsOther);
}

/** True for a provider that Nest makes only for a request: it has that scope, or injects one that has. */
export function isMadeForRequest(code: Code, provider: Class): boolean {
  return listRequestScoped(code, null).has(provider.name?.text ?? '');
}

const REQUEST_SCOPE = /\bScope\.REQUEST\b|@Inject\((?:REQUEST|CONTEXT)\)/;

/** Returns the names of those providers. */
const listRequestScoped = oncePerService((code: Code, _key: null): ReadonlySet<string> => {
  if (!isInSources(code, REQUEST_SCOPE)) return new Set();
  const providers = findInSources(code, /@(?:Injectable|Controller|Resolver|Processor)\(/, ts.isClassDeclaration).map(
    (each) => {
      const parameters = each.members.filter(ts.isConstructorDeclaration).flatMap(({ parameters }) => [...parameters]);
      const head = [...decoratorsOf(each), ...parameters].map((node) => node.getText()).join();
      return { name: each.name?.text ?? '', head, injected: parameters.map(({ type }) => type?.getText()) };
    },
  );
  const names = new Set(providers.filter(({ head }) => REQUEST_SCOPE.test(head)).map(({ name }) => name));
  // The loop also visits the names that it adds.
  for (const scoped of names)
    for (const { name, injected } of providers) if (injected.includes(scoped)) names.add(name);
  return names;
});

/** Returns the modules that list a class unconditionally. */
export function findModulesOf(code: Code, provider: Class): readonly Class[] {
  return listModules(code, null).filter((module) =>
    ['providers', 'controllers'].some((key) => readList(code, module, key).includes(provider)),
  );
}

/** Returns a module and all that it imports unconditionally, at any depth. */
export function listImportedModules(code: Code, root: Class): ReadonlySet<Class> {
  const modules = new Set([root]);
  for (const module of modules) for (const each of readList(code, module, 'imports')) modules.add(each);
  return modules;
}

const listModules = oncePerService((code: Code, _key: null) => findInSources(code, /@Module\(/, ts.isClassDeclaration));

/** Returns the root module of each application; undefined for one that is computed. */
const listRoots = oncePerService((code: Code, _key: null) =>
  findInSources(code, /\b(?:Nest|Command)Factory\b/, ts.isCallExpression)
    .filter(({ expression }) => /^(?:Nest|Command)Factory\s*\.\w+$/.test(expression.getText()))
    .map(({ arguments: [root] }) => root && classNamed(code, root)),
);

const listLoadedFiles = oncePerService(({ project }: Code, start: string): ReadonlySet<string> => {
  const files = new Set([start]);
  for (const file of files)
    for (const specifier of findSpecifiers(project.text(file) ?? ''))
      files.add(project.resolve(specifier, file) ?? file);
  return files;
});

function readList(code: Code, module: Class, key: string): readonly Class[] {
  return decoratorsOf(module)
    .flatMap(({ expression }) => (ts.isCallExpression(expression) ? [...expression.arguments] : []))
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => properties.filter(ts.isPropertyAssignment))
    .flatMap(({ name, initializer }) => (name.getText() === key ? unwrap(initializer) : []))
    .filter(ts.isArrayLiteralExpression)
    .flatMap(({ elements }) => elements.flatMap((each) => classNamed(code, each) ?? []));
}
