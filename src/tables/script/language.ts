import { lineIn } from '../../core/place.js';
import { inText } from './evaluate.js';
import { call, type Runner } from './run.js';
import type { Value } from './values.js';

type Text = Extract<Value, { readonly kind: 'text' }>;
type List = Extract<Value, { readonly kind: 'list' }>;

/** What a method of the language gives on a text, a list or an object that is known; null: it is none, or what it gives is not known. */
export function ofLanguage(runner: Runner, object: Value, name: string, args: readonly Value[]): Value | null {
  if (object.kind === 'fields') {
    const own = object.fields.get(name);
    return own?.kind === 'closure' ? call(runner, own, args) : null;
  }
  if (object.kind === 'text') return ofText(runner, object, name, args);
  if (object.kind === 'list') return ofList(runner, object, name, args);
  const [first] = args;
  const isOf = (root: string): boolean => object.kind === 'chain' && object.root === root && object.links.length === 0;
  if (isOf('Object') && first?.kind === 'fields') return ofObject(first, name);
  return (isOf('Promise') || isOf('Array')) && first?.kind === 'list' ? first : null;
}

function ofText(runner: Runner, object: Text, name: string, args: readonly Value[]): Value | null {
  const { text, line } = object;
  const [first, second] = args;
  const given = (next: string): Text => ({ ...object, text: next });
  switch (name) {
    case 'trim':
    case 'toString':
    case 'trimEnd':
    case 'trimStart':
      return given(text.trim());
    case 'toLowerCase':
      return given(text.toLowerCase());
    case 'toUpperCase':
      return given(text.toUpperCase());
    case 'concat':
      return given(text + args.map((arg) => inText(arg, arg.kind)).join(''));
    case 'replace':
    case 'replaceAll':
      return first?.kind === 'text' && second?.kind === 'text'
        ? given(
            name === 'replace'
              ? text.replace(first.text, () => second.text)
              : text.replaceAll(first.text, () => second.text),
          )
        : null;
    case 'split':
      return {
        kind: 'list',
        items: split(object, first?.kind === 'text' ? first.text : ';').map((part) => ({
          ...object,
          ...part,
          line: object.isOneLine === true ? line : part.line,
        })),
      };
    case 'then':
      return first?.kind === 'closure' ? call(runner, first, [object]) : null;
    default:
      return null;
  }
}

/** The parts, each with the line that its first word is in. */
function split({ text, line }: Text, by: string): { readonly text: string; readonly line: number }[] {
  let at = 0;
  return text.split(by).map((part) => {
    const start = at + part.length - part.trimStart().length;
    at += part.length + by.length;
    return { text: part.trimStart(), line: line + lineIn(text, start) - 1 };
  });
}

function ofList(runner: Runner, object: List, name: string, args: readonly Value[]): Value | null {
  const [callback] = args;
  if (name === 'join') {
    const first = object.items.find((item) => item.kind === 'text');
    return {
      kind: 'text',
      text: object.items.map((item) => inText(item, item.kind)).join(callback?.kind === 'text' ? callback.text : ','),
      line: first?.line ?? 1,
      ...(first?.file === undefined ? {} : { file: first.file }),
    };
  }
  if (name === 'concat')
    return {
      kind: 'list',
      items: [...object.items, ...args.flatMap((arg) => (arg.kind === 'list' ? arg.items : [arg]))],
    };
  // What a filter leaves out is not told: empty parts of a text mostly.
  if (/^(?:filter|flat|slice|sort|values)$/.test(name)) return object;
  if (name === 'reverse') return { kind: 'list', items: object.items.toReversed() };
  if (callback?.kind !== 'closure') return null;
  if (/^(?:map|forEach|flatMap)$/.test(name))
    return {
      kind: 'list',
      items: object.items.map((item, index) => call(runner, callback, [item, { kind: 'plain', value: index }])),
    };
  return name === 'reduce'
    ? object.items.reduce<Value>(
        (before, item) => call(runner, callback, [before, item]),
        args[1] ?? { kind: 'plain', value: null },
      )
    : null;
}

function ofObject({ fields }: Extract<Value, { readonly kind: 'fields' }>, name: string): Value | null {
  const key = (text: string): Text => ({ kind: 'text', text, line: 1 });
  if (name === 'keys') return { kind: 'list', items: [...fields.keys()].map(key) };
  if (name === 'values') return { kind: 'list', items: [...fields.values()] };
  return name === 'entries'
    ? { kind: 'list', items: [...fields].map(([text, value]) => ({ kind: 'list', items: [key(text), value] })) }
    : null;
}
