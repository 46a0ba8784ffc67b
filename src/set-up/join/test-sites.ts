import { ts } from '../../core/typescript.js';
import { walk } from '../../editing/ast.js';
import { isTestFile } from '../../editing/project.js';
import type { Code } from '../../rewrite/typescript/reading/code/code.js';
import { importsOf } from '../../rewrite/typescript/reading/code/sources.js';
import { findOtherKindOf } from '../../rewrite/typescript/reading/pools/pool-kinds.js';
import { keyOf } from '../../rewrite/typescript/reading/values/origins.js';
import { hasTestName, isInFolder } from '../../workspace/paths.js';
import { serviceOf } from '../../workspace/services.js';
import { cannotImportOutbox, toSite, type Site } from './sites.js';

/** A database that no migration makes has no outbox table, and a mocked module may lack what the provider needs. */
const STAND_IN =
  /sqlite|sqljs|:memory:|pg-mem|pglite|MemoryServer|\b(?:synchronize|dropSchema):\s*true|\b(?:jest|vi)\.(?:do)?[mM]ock\(|\b(?:joinPool|registerDatabase)\b/;

/** Returns the Nest modules of tests that load a handler and make a connection of their own, one for each list of `imports`. */
export function findTestSites(code: Code): readonly Site[] {
  const { service, services } = code.context;
  const sites = new Map<ts.Node, Site>();
  for (const file of code.project.filesMentioning('forRoot')) {
    const isOwn = isInFolder(file, service.root) && serviceOf(services, file)?.name === service.name;
    const source = isOwn && !cannotImportOutbox(code, file) ? code.project.source(file) : null;
    if (source === null || !isTestFile(file) || STAND_IN.test(source.text)) continue;
    // Any test may import a module of the tests' own.
    if (hasTestName(file) && !loadsHandler(code, file)) continue;
    walk(source, (node) => {
      if (!ts.isCallExpression(node) || !ts.isArrayLiteralExpression(node.parent)) return;
      const list = node.parent.parent;
      const site = ts.isPropertyAssignment(list) && keyOf(list) === 'imports' ? toSite(code, node) : null;
      if (site?.kind === 'module' && findOtherKindOf(code, node) === null) sites.set(list, site);
    });
  }
  return [...sites.values()];
}

/** Whether a file imports a handler or a subscriber, directly or through others. */
function loadsHandler({ project, context }: Code, start: string): boolean {
  const { findings, subscribers } = context.analysis.result;
  const wanted = new Set([...findings.map(({ handler }) => handler), ...subscribers].map(({ file }) => file));
  const loaded = new Set([start]);
  // The loop also visits the files that it adds.
  for (const file of loaded) {
    if (wanted.has(file)) return true;
    for (const each of importsOf(project, { file, text: project.text(file) ?? '' })) loaded.add(each);
  }
  return false;
}
