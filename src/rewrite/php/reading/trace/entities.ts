/** Tells Doctrine's entities from other classes. */
import { fieldOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import type { PhpClass } from '../source/project.js';
import type { PhpCode } from './code.js';

/** Whether Doctrine maps a class: by an attribute, an annotation or a mapping file. */
export function isEntity(code: PhpCode, owner: PhpClass): boolean {
  return answers.getOrInsertComputed(owner.node, () => isMapped(code, owner));
}

const answers = new WeakMap<PhpNode, boolean>();

function isMapped({ context: { workspace }, project }: PhpCode, { file, node, name }: PhpClass): boolean {
  const head = file.text.slice(0, fieldOf(node, 'name')?.start ?? node.start);
  // `#[ORM\Entity]` or `@ORM\Entity` before the class's name, also after a comma in a list of attributes.
  if (/(?:#\[|@|,)\s*(?:[\w\\]*\\)?(?:Entity|MappedSuperclass)\b/.test(head)) return true;
  return project.mappingFiles.some((path) => {
    if (!path.includes(`${shortName(name)}.`)) return false;
    const text = workspace.read(path) ?? '';
    return text.includes('<entity') && text.includes(`name="${name}"`);
  });
}
