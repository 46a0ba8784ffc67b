import { ts } from '../../../../core/typescript.js';
import { enclosingClass, lineOf, walk, type FunctionNode } from '../../../../editing/ast.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';

/**
 * Returns a note for each test that builds the handler's class in a Nest testing module without a database. Such a test
 * has to provide whatever opens the new transaction.
 */
export function testModules(
  file: string,
  fn: FunctionNode,
  opener: string,
  context: CodemodContext,
): readonly string[] {
  const name = enclosingClass(fn)?.name?.text;
  if (name === undefined) return [];
  const project = projectOf(context.workspace);
  return project
    .filesMentioning(name)
    .filter(isTestFile)
    .flatMap((test) => {
      const source = project.source(test);
      const text = source?.text ?? '';
      if (source === null) return [];
      if (!text.includes('createTestingModule')) return [];
      // Such a test has a real data source.
      if (text.includes('TypeOrmModule.forRoot')) return [];
      // The test may mean another class of the same name.
      if (project.findType(test, name)?.file !== file) return [];
      const listed: number[] = [];
      walk(source, (node) => {
        if (ts.isIdentifier(node) && node.text === name && isListed(node)) listed.push(lineOf(node));
      });
      return listed
        .slice(0, 1)
        .map((line) => `${test}:${line} makes '${name}' without a database: give it '${opener}.transaction' there.`);
    });
}

/** `providers: [OrdersService]`, `controllers: [OrdersController]` */
function isListed({ parent }: ts.Identifier): boolean {
  return (
    ts.isArrayLiteralExpression(parent) &&
    ts.isPropertyAssignment(parent.parent) &&
    /^(?:providers|controllers)$/.test(parent.parent.name.getText())
  );
}
