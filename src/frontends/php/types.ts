import type { TypeFact } from '../../ir/facts.js';
import { classAt, isLateBound, type Context } from './context.js';
import { nameScopeAt, qualify } from './names.js';
import { sourceOf, type PhpNode } from './syntax.js';

type TypeContext = Pick<Context, 'file' | 'cls'>;

const OTHER: TypeFact = { kind: 'other', name: '', args: [] };
const LIST: TypeFact = { kind: 'array', name: '', args: [OTHER] };

/** Returns a declared type. Null if there is none, or it names no class and no array. */
export function readType(context: TypeContext, node: PhpNode | undefined): TypeFact | null {
  if (node !== undefined && isLateBound(context, node)) return lateType(context);
  switch (node?.type) {
    case 'named_type':
      return classType(context, classAt(context, node));
    case 'primitive_type': {
      const name = sourceOf(context.file.tree, node).toLowerCase();
      return name === 'array' || name === 'iterable' ? LIST : null;
    }
    case 'optional_type':
    case 'union_type':
    case 'intersection_type':
    case 'disjunctive_normal_form_type': {
      const parts = node.children.map((child) => readType(context, child));
      const type = unionOf(parts);
      const isNullable = node.type === 'optional_type' || parts.includes(null);
      return type !== null && type !== LIST && isNullable ? { ...type, isNullable } : type;
    }
    default:
      return null;
  }
}

export function classType({ file }: TypeContext, name: string): TypeFact {
  file.references.add(name);
  return { kind: 'reference', name, args: [] };
}

function lateType(context: TypeContext): TypeFact | null {
  return context.cls === null ? null : { ...classType(context, context.cls.name), isLate: true };
}

export function unionOf(parts: readonly (TypeFact | null)[]): TypeFact | null {
  const args = parts.filter((part) => part !== null);
  return args.length > 1 ? { kind: 'union', name: '', args } : (args[0] ?? null);
}

/** Whether a doc comment may say more than the declared type: what a list holds, or any type at all. */
export function isVague(type: TypeFact | null): boolean {
  return type === null || type === LIST || type.name.startsWith('Doctrine\\Common\\Collections\\');
}

const TAG = /@(?:psalm-|phpstan-)?(var|param|return)\s+((?:[^\s<]|<[^\n]*?>(?=[\s|[]|$))+)(?:\s+(?:\.\.\.)?(\$\w+))?/g;

/** Returns the type that a doc comment gives with `@var`, `@return`, or `@param` for one variable. */
export function readDocType(
  context: TypeContext,
  comment: string,
  wanted: { readonly tag: 'var' | 'param' | 'return'; readonly variable?: string; readonly at: number },
): TypeFact | null {
  for (const [, tag, text = '', variable] of comment.matchAll(TAG)) {
    const isForOther =
      wanted.variable !== undefined && (variable ?? (tag === 'var' ? wanted.variable : '')) !== wanted.variable;
    if (tag === wanted.tag && !isForOther) return parseDocType(context, text, wanted.at);
  }
  return null;
}

function parseDocType(context: TypeContext, text: string, at: number): TypeFact | null {
  if (text === 'static' || text === '$this') return lateType(context);
  const item =
    /^\??(?:array|list|iterable|non-empty-\w+|\\?[\w\\]*(?:Collection|Traversable|Generator|Iterator))<(?:[^,<]+,)?\s*(.+)>/.exec(
      text,
    )?.[1];
  if (item !== undefined) return listOf(parseDocType(context, item, at));
  const parts = text.split('|').map((part) => {
    const [, name, brackets] = /^\??(\\?[A-Z][\w\\]*)(\[\])?$/.exec(part.trim()) ?? [];
    if (name === undefined) return null;
    const type = classType(context, qualify(nameScopeAt(context.file.tree, at), name));
    return brackets === undefined ? type : listOf(type);
  });
  // `Collection|Order[]` is one list.
  return parts.find((part) => part?.kind === 'array') ?? unionOf(parts);
}

export function listOf(item: TypeFact | null): TypeFact | null {
  return item === null ? null : { kind: 'array', name: '', args: [item] };
}
