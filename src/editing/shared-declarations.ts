import { ts } from '../core/typescript.js';
import { walk } from './ast.js';
import { parse } from './edits.js';
import { moduleNames } from './scope.js';

interface Versions {
  readonly before: string;
  readonly after: string;
}

/**
 * Whether two edits of a script may merge cleanly and then not compile. If both remove uses of an import or a member, each
 * keeps it for the other's sake. If one removes it, the other must not add a use.
 */
export function shareDeclaration(file: string, ours: Versions, theirs: Versions): boolean {
  const [one, other] = [changeOfUses(file, ours), changeOfUses(file, theirs)];
  return declaredIn(parse(file, ours.before)).some((name) =>
    /^(?:fewer fewer|more none|none more)$/.test(`${one(name)} ${other(name)}`),
  );
}

function changeOfUses(file: string, { before, after }: Versions): (name: string) => 'same' | 'more' | 'fewer' | 'none' {
  const [old, now] = [countNames(file, before), countNames(file, after)];
  return (name) => {
    const [from, to] = [old.get(name) ?? 0, now.get(name) ?? 0];
    if (to >= from) return to === from ? 'same' : 'more';
    return to === 0 ? 'none' : 'fewer';
  };
}

function countNames(file: string, text: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  walk(parse(file, text), (node) => {
    if (ts.isMemberName(node)) counts.set(node.text, (counts.get(node.text) ?? 0) + 1);
  });
  return counts;
}

function declaredIn(source: ts.SourceFile): readonly string[] {
  const names = [...moduleNames(source)];
  walk(source, (node) => {
    if (ts.isClassElement(node) || ts.isParameterPropertyDeclaration(node, node.parent))
      names.push(node.name?.getText() ?? '');
  });
  return names;
}
