/**
 * Warns of the Nest tests that a new transaction breaks. A test such as
 * `Test.createTestingModule({ providers: [OrdersService, …] })` mocks the repositories, and its mocks have no
 * `transaction` method yet.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingClass, findIn, lineOf, type FunctionNode } from '../../../../editing/ast.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';

/**
 * Returns a note for each test that builds the handler's class in a testing module without a database. `opener` is the
 * expression whose `transaction` the rewrite calls, such as `this.dataSource`.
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
      const listed = findIn(source, (node) => ts.isIdentifier(node) && node.text === name && isListed(node));
      if (listed === undefined) return [];
      return `${test}:${lineOf(listed)} makes '${name}' without a database: give it '${opener}.transaction' there.`;
    });
}

/** Whether a class is listed as in `providers: [OrdersService]` or `controllers: [OrdersController]`. */
function isListed({ parent }: ts.Identifier): boolean {
  return (
    ts.isArrayLiteralExpression(parent) &&
    ts.isPropertyAssignment(parent.parent) &&
    /^(?:providers|controllers)$/.test(parent.parent.name.getText())
  );
}
