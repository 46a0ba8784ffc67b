/**
 * Takes the in-memory outbox and inbox (the doubles) out of a project's tests when a rewrite is undone:
 * `new OrderService($em, new InMemoryOutbox())` becomes `new OrderService($em)` again.
 */
import { applyEdits, type Edit } from '../../../core/edit.js';
import { sourceOf } from '../../../frontends/php/syntax.js';
import { generatedClassName } from '../../../outbox-code/common/php-application.js';
import { type Placed } from '../../../outbox-code/common/php-layout.js';
import { overlay, type Workspace } from '../../../workspace/workspace.js';
import { findConstructions, listOf, targetOf, type Construction } from '../writing/project-tests/constructions.js';
import { doubleOf } from '../writing/project-tests/doubles.js';
import { dropImport } from '../reading/source/imports.js';
import { deleteStatement } from '../reading/source/layout.js';
import { findItem, removeItem } from '../reading/source/lists.js';
import { setterName } from '../reading/source/members.js';
import { enclosingFunction, findAll, nameOf, parametersOf } from '../reading/source/nodes.js';
import {
  classesIn,
  findMethod,
  parseFile,
  PhpProject,
  propertiesOf,
  type PhpClass,
  type Property,
} from '../reading/source/project.js';

/** Takes the doubles that a class no longer accepts out of tests that were written or edited since its rewrite. */
export function removeDoubles(
  workspace: Workspace,
  service: Placed,
  file: string,
  texts: Map<string, string | null>,
): void {
  const before = workspace.read(file) ?? '';
  // The last one first, so that the positions of the others hold.
  for (const { owner, name, type } of findInjected(file, before, texts.get(file) ?? before).toReversed()) {
    const project = new PhpProject(overlay(workspace, new Map(texts)), service.root);
    const index = parametersOf(findMethod(owner, '__construct') ?? owner.node).findIndex(
      (each) => nameOf(owner.file, each) === `$${name}`,
    );
    for (const [path, sites] of Map.groupBy(findConstructions(project, owner), (site) => site.file.path)) {
      const edits = sites.flatMap((site) =>
        index < 0 ? removeSetterCall(site, name) : removeArgument(site, name, index),
      );
      const text = applyEdits(project.file(path)?.text ?? '', [
        ...new Map(edits.map((each) => [each.start, each])).values(),
      ]);
      // The rewrite of another class may have added the import.
      const unused = dropImport(parseFile(path, text), generatedClassName(workspace, service, doubleOf(type ?? '')));
      texts.set(path, unused === null ? text : applyEdits(text, [unused]));
    }
  }
}

/** Returns the outbox and inbox properties that one text of a file has and the other lacks. */
export function findInjected(
  file: string,
  withThem: string,
  without: string,
): readonly (Property & { readonly owner: PhpClass })[] {
  const [had = [], has = []] = [withThem, without].map((text) =>
    classesIn(parseFile(file, text)).flatMap((owner) => propertiesOf(owner).map((each) => ({ ...each, owner }))),
  );
  return had.filter(
    ({ name, type }) => /\\(?:Out|In)boxInterface$/.test(type ?? '') && !has.some((each) => each.name === name),
  );
}

function removeArgument(site: Construction, name: string, index: number): readonly Edit[] {
  const { file } = site;
  const list = listOf(site);
  if (list === null) return [];
  const node =
    findItem(list, { name, index }) ??
    list.node.children.find((each) => sourceOf(file, each).startsWith(`...['${name}' =>`));
  if (node === undefined) return [];
  // Where the record has restored the call, another argument is at this position.
  const double = /inbox/i.test(name) ? /inbox/i : /outbox/i;
  if (!double.test(sourceOf(file, node))) return [];
  return removeItem({ file, node });
}

function removeSetterCall(site: Construction, name: string): readonly Edit[] {
  const { file, node } = site;
  const call = `${targetOf(site) ?? ''}->${setterName(name)}(`;
  return findAll(
    [enclosingFunction(node) ?? file.root],
    ({ type, start }) => type === 'expression_statement' && file.text.startsWith(call, start),
  ).map((each) => deleteStatement(file, each));
}
