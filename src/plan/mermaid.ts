import { shortenName, type EventMap, type MapNode } from '../core/overview.js';

/** Outlines only, so that the map suits light and dark themes. */
const classes = [
  'classDef risk stroke:#d1242f,stroke-width:2px',
  'classDef partial stroke:#bf8700,stroke-width:2px',
  'classDef done stroke:#1a7f37,stroke-width:2px',
  'classDef group stroke-dasharray:4',
];

/** Returns the lines of a Mermaid flowchart. */
export function toMermaid({ events }: EventMap): readonly string[] {
  const nodes = events.flatMap(({ node, publishers, subscribers }) => [...publishers, node, ...subscribers]);
  const edges = events.map(({ node, publishers, subscribers }) =>
    [publishers, [node], subscribers]
      .filter(({ length }) => length > 0)
      .map((column) => column.map(({ id }) => id).join(' & '))
      .join(' --> '),
  );
  const lines = [...new Set(nodes.map(declare)), ...edges, ...classes];
  return ['flowchart LR', ...lines.map((line) => `  ${line}`)];
}

function declare({ id, label, detail, state }: MapNode): string {
  const name = escape(shortenName(label, 48));
  return state === 'event' ? `${id}(["${name}"])` : `${id}["${name}<br>${detail}"]:::${state}`;
}

/** Mermaid reads Markdown, HTML, directives and formulas even in quotes, so all punctuation but a harmless few becomes an entity. */
function escape(text: string): string {
  const line = text.replace(/[\s\p{C}]+/gu, ' ').trim() || '?';
  // It finds formulas, line breaks and icons even after decoding; a zero-width space breaks those up.
  const inert = line.replace(/\$(?=\$)|\\(?=n)|:(?=fa-)/g, '$&\u200b');
  return inert.replace(/[^\p{L}\p{N} ./,…-]|^[-\d]|(?<=\bdirection) /gu, (sign) => `#${sign.codePointAt(0)};`);
}
