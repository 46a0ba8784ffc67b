/** Finds a subscriber's function, and imports generated code into its file. */
import type { Span } from '../../../../core/place.js';
import { findFunction, isAsync, type FunctionNode } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { projectOf } from '../../../../editing/project.js';
import { takenNames } from '../../../../editing/scope.js';
import { withoutExtension } from '../../../../outbox-code/node/layout.js';
import { importedFile } from '../../../../outbox-code/node/table-code.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { generatedSpecifier } from '../../reading/code/generated-imports.js';
import type { Subject } from '../judge.js';

/** Finds the function of a subscriber again. It has to be able to await a transaction of TypeORM. */
export function readFunction(
  edits: EditSet,
  {
    name,
    file,
    line,
    span,
  }: { readonly name: string; readonly file: string; readonly line: number; readonly span: Span },
  { workspace, service }: CodemodContext,
): FunctionNode {
  const named = `'${name}' (${file}:${line})`;
  const version = projectOf(workspace).dependency(service.root, 'typeorm');
  if (version !== null && /^[\^~]?0\.[12]\./.test(version))
    refuse(
      'typeorm-too-old',
      `'${service.root}' uses TypeORM '${version}'; the rewrite needs 'manager.withRepository', which came with 0.3.`,
    );
  const fn = findFunction(edits.open(file).source, span);
  if (fn?.body === undefined) refuse('publish-not-found', `The function ${named} could not be found again.`);
  if (fn.asteriskToken !== undefined)
    refuse('generator', `${named} is a generator: its caller decides when the next statement runs.`);
  if (!isAsync(fn))
    refuse(
      'not-async',
      `${named} is not async, so it cannot await a transaction. Make it async, with an 'await' before each write.`,
    );
  return fn;
}

/** Imports a function from a file of the service's outbox folder. */
export function importGenerated(code: Subject & { readonly edits: EditSet }, name: string, module: string): void {
  const { edits, file, fn, context } = code;
  const project = projectOf(context.workspace);
  const target = importedFile(context.workspace, context.service, withoutExtension(module));
  const bound = project.moduleOf(file, name);
  if ((bound === null || project.resolve(bound, file) !== target) && takenNames(fn).has(name))
    refuse(
      'name-taken',
      `'${name}' means something else in ${file}. Rename it there: the rewrite calls the outbox's '${name}'.`,
    );
  edits.need(file, name, generatedSpecifier(project, fn.getSourceFile(), file, target));
}
