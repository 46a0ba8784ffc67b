/** HTML that is safe to insert as it is. Only `markup` and `trusted` create it. */
export interface Markup {
  readonly markup: string;
}

type Content = Markup | string | number | null | readonly Content[];

/** A template that escapes every string put into it, so that users' text cannot become markup. */
export function markup(parts: TemplateStringsArray, ...values: readonly Content[]): Markup {
  return { markup: parts.map((part, index) => part + render(values[index] ?? null)).join('') };
}

/** For the report's own style sheet and script. */
export function trusted(text: string): Markup {
  return { markup: text };
}

function render(content: Content): string {
  if (content === null) return '';
  if (typeof content !== 'object') return String(content).replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
  return 'markup' in content ? content.markup : content.map(render).join('');
}

/** A table in a region that scrolls sideways on a narrow screen, also by keyboard. */
export function table(label: string, head: readonly string[], rows: readonly (readonly string[])[]): Markup {
  const body = rows.map(
    ([first = '', ...rest]) =>
      markup`<tr><th scope="row">${first}</th>${rest.map((cell) => markup`<td>${cell}</td>`)}</tr>\n`,
  );
  return markup`<div class="scroll" role="region" tabindex="0" aria-label="${label}"><table>
<thead><tr>${head.map((cell) => markup`<th scope="col">${cell}</th>`)}</tr></thead>
<tbody>${body}</tbody></table></div>`;
}

export function commandBox(command: string): Markup {
  // One box per word, or a line could break at the dashes of a flag.
  const words = command.split(' ').map((word, index) => markup`${index === 0 ? '' : ' '}<span>${word}</span>`);
  return markup`<div class="command"><code>${words}</code><button type="button" aria-label="Copy: ${command}" hidden>Copy</button></div>`;
}
