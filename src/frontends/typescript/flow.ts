import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/** A node as flow-parser gives it. */
interface FlowNode {
  readonly type: string;
  readonly range: readonly [number, number];
  readonly importKind?: string | null;
  readonly typeAnnotation?: FlowNode | null;
  readonly typeArguments?: FlowNode | null;
}

/**
 * A JavaScript file without the types that only Flow reads, `{| id: string |}` or `?Order`, each place as it was. What both read stays:
 * imported types, and names as annotations, `channel: Channel`. Null: the file has none, or is wrong by Flow's grammar as well.
 */
export function withoutFlow(text: string): string | null {
  if (!/@flow\b/.test(text.slice(0, 2_000))) return null;
  const removeTypes = require('flow-remove-types') as (
    source: string,
    options: { all: boolean },
  ) => { toString(): string };
  const { parse } = require('flow-parser') as { parse(source: string): FlowNode };
  try {
    const plain = removeTypes(text, { all: true }).toString();
    if (plain === text) return null;
    const pieces: string[] = [];
    let at = 0;
    for (const [start, end] of readByBoth(parse(text))) {
      pieces.push(plain.slice(at, start), text.slice(start, end));
      at = end;
    }
    return [...pieces, plain.slice(at)].join('').replace(/@flow\b/, '     ');
  } catch {
    return null;
  }
}

/** Where types stand that TypeScript reads as Flow does. */
function readByBoth(node: FlowNode): FlowNode['range'][] {
  if (node.type === 'ImportDeclaration') return node.importKind === 'type' ? [node.range] : [];
  const annotation = node.type === 'Identifier' || node.type === 'PropertyDefinition' ? node.typeAnnotation : null;
  const type = annotation?.typeAnnotation;
  const found =
    type?.type === 'GenericTypeAnnotation' && type.typeArguments == null ? [(annotation as FlowNode).range] : [];
  const parts = Object.values(node)
    .flat()
    .filter((part): part is FlowNode => typeof part === 'object' && part !== null && 'type' in part && 'range' in part);
  return [...found, ...parts.flatMap(readByBoth)];
}
