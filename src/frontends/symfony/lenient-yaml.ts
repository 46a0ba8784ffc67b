/** Turns YAML that only Symfony's parser accepts into standard YAML. Every line keeps its number. */

const QUOTED = /'(?:[^']|'')*'|"(?:[^"\\]|\\[^])*"/y;
/** A line up to its value: the indentation, dashes, a key, and an anchor or tag. */
const BEFORE_VALUE =
  / *(?:- +)*(?:(?:'[^'\n]*'|"[^"\n]*"|[^\s'"[{#][^\n#]*?) *:(?:[ \t]+|(?=\n)))?(?:[&!][^\s[{]*[ \t]*)*/y;

/** Returns the text with the inline collections and scalars as the standard wants them. */
export function toStandardYaml(written: string): string {
  const text = `${written}\n`
    .replaceAll('\r\n', '\n')
    .replace(/^%YAML[: ].*/, '')
    .replaceAll('!php/const:', '!php/const ');
  let result = '';
  for (let at = 0; at < text.length;) {
    const head = matchAt(BEFORE_VALUE, text, at);
    const { standard, end } = valueAt(text, at + head.length, head);
    const rest = matchAt(/.*\n?/y, text, end);
    result += head + standard + (standard === '' ? rest : rest.replace(/^#/, ' #'));
    at = Math.max(end + rest.length, at + 1);
  }
  return result;
}

interface Converted {
  readonly standard: string;
  readonly end: number;
}

function matchAt(pattern: RegExp, text: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? '';
}

function quote(plain: string): string {
  return `'${plain.replaceAll("'", "''")}'`;
}

function valueAt(text: string, at: number, head: string): Converted {
  const first = text.charAt(at);
  if (first === '|' || first === '>') {
    const depth = matchAt(/ *(?:- +(?=.*:))*/y, head, 0).length;
    const block = matchAt(new RegExp(`.*(?:\\n(?: {${depth + 1}}.*| *(?=\\n)))*`, 'y'), text, at);
    return { standard: block, end: at + block.length };
  }
  const quoted = matchAt(QUOTED, text, at);
  const inline = quoted === '' ? collectionAt(text, at) : { standard: quoted, end: at + quoted.length };
  if (inline !== null) {
    // Symfony does not mind how the further lines of such a value are indented.
    const indented = inline.standard.replace(/\n[ \t]*/g, `\n${' '.repeat(head.length + 1)}`);
    return { standard: /\S$/.test(head) ? ` ${indented}` : indented, end: inline.end };
  }
  const plain = head.trim() === '' ? '' : matchAt(/(?:[%,\]}]|[-?](?=\s)).*?(?=[ \t]+#|[ \t]*\n)/y, text, at);
  return {
    standard: plain === '' || (first === '-' && !head.includes(':')) ? plain : quote(plain),
    end: at + plain.length,
  };
}

/** In Symfony, an unquoted item ends only at a comma or at the bracket that closes its own collection. */
const ITEM = { ']': /(?:(?!\s#)[^,\]])*/y, '}': /(?:(?!\s#)[^,}])*/y };
const KEY = /(?:'[^'\n]*'|"[^"\n]*") *:|(?:!php\/\w+ +)?[^\s,'"[\]{}]+? *:(?=[\s,[\]{}])/y;
const BLANK = /(?:\s|#.*)*/y;
const PROPERTIES = /(?:[&!][^\s,[\]{}]*\s*)*/y;

/** Null if no inline collection starts here, or it does not end. */
function collectionAt(text: string, start: number): Converted | null {
  const open: (keyof typeof ITEM)[] = [];
  let [standard, at] = ['', start];
  const take = (pattern: RegExp): string => {
    const found = matchAt(pattern, text, at);
    at += found.length;
    return found;
  };
  const blank = (): string => take(BLANK).replace(/#.*/g, '');
  if (!/[[{]/.test(text.charAt(start))) return null;
  let hasItem = false;
  do {
    standard += blank();
    const [next, close] = [text.charAt(at), open.at(-1)];
    if (next === '') return null;
    if (next === '[' || next === '{') open.push(next === '[' ? ']' : '}');
    else if (next === close) open.pop();
    if (next === close || /[[{,]/.test(next)) {
      // Symfony passes over a comma that follows no item.
      standard += next === ',' && !hasItem ? '' : next;
      hasItem = next === close;
      at += 1;
      continue;
    }
    standard += `${take(KEY)} ${blank()}${take(PROPERTIES)} `;
    hasItem = true;
    if (!/[[{]/.test(text.charAt(at))) standard += take(QUOTED) || toItem(take(ITEM[close ?? ']']));
  } while (open.length > 0);
  return { standard, end: at };
}

function toItem(written: string): string {
  const plain = written.trimEnd();
  return /[[\]{}]|:(?:\s|$)|^%|^[-?](?:\s|$)/.test(plain) ? quote(plain) + written.slice(plain.length) : written;
}
