/** Finds the project's tests that a handle, as a further argument or in place of a mock, would break. */
import { note } from '../../../core/note.js';
import { isTestFile } from '../../../editing/project.js';
import { refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';
import type { PlanState } from '../rules/plan-state.js';
import { importedAs } from '../writing/project-tests/publish-tests.js';

const ASSERTS_ARGUMENTS = /called\w*With|\.mock\.calls|\.args\b|\bverify\(/i;
/** Matches `expect(queue.add).toHaveBeenCalledWith`, and captures `add`. */
const ASSERTS_ON_METHOD = /\bexpect\(\s*[\w$.]+\.([\w$]+),?\s*\)\s*(?:\.not\s*)?\.\w*CalledWith\b/g;

function listTests({ project }: Code, file: string): readonly string[] {
  return project.filesMentioning(importedAs(file)).filter(isTestFile);
}

export function hasMockingTests(code: Code, file: string): boolean {
  return listTests(code, file).some((test) => /mock|stub|\.fn\(|useValue/i.test(code.project.text(test) ?? ''));
}

/**
 * Looks for a test of `file` that may compare the arguments with which that file calls a method. By default a scope,
 * which passes no handle, then takes the handler. If the user has asked for this form, that test is a task.
 */
export function checkArgumentTests(
  { code, verdict }: Pick<PlanState, 'code' | 'verdict'>,
  file: string,
  method: string,
): void {
  const name = new RegExp(String.raw`(?<![\w$])${method.replaceAll('$', '\\$')}(?![\w$(])`);
  const test = listTests(code, file).find((each) => {
    const text = code.project.text(each) ?? '';
    const relevant = text.replace(ASSERTS_ON_METHOD, (assertion, other) => (other === method ? assertion : ''));
    return ASSERTS_ARGUMENTS.test(relevant) && name.test(text);
  });
  if (test === undefined) return;
  const fact = `'${test}' may compare the arguments of '${method}'`;
  const { form, service } = code.context;
  if ((form ?? service.form) !== 'explicit') refuse('helper-not-plain', `${fact}, which would get one more.`);
  verdict.notes.add(
    note('task', `${fact}, which now gets the transaction too. Run that test, and let it expect that.`),
  );
}
