import { shortenName, type EventMap, type MapNode } from '../../core/overview.js';
import { printable } from '../text.js';
import { markup, type Markup } from './markup.js';

/** In pixels. `characters` is how many fit into a box. */
const columns = {
  publishers: { title: 'Publisher', x: 1, width: 350, characters: 45 },
  events: { title: 'Event', x: 420, width: 240, characters: 30 },
  subscribers: { title: 'Subscriber', x: 729, width: 350, characters: 45 },
} as const;
const [width, top, rowHeight, boxHeight] = [1080, 26, 46, 38];

type Column = (typeof columns)[keyof typeof columns];

interface Box {
  readonly node: MapNode;
  readonly column: Column;
  readonly y: number;
}

/** The map as inline SVG. */
export function mapHtml(map: EventMap): Markup | null {
  if (map.events.length === 0) return null;
  const { boxes, height } = layOut(map);
  const edge = (from: MapNode, to: MapNode): Markup | null => edgeSvg(boxes.get(from.id), boxes.get(to.id));
  const edges = map.events.flatMap(({ node, publishers, subscribers }) => [
    ...publishers.map((publisher) => edge(publisher, node)),
    ...subscribers.map((subscriber) => edge(node, subscriber)),
    subscribers.length === 0 ? noSubscriberSvg(boxes.get(node.id)) : null,
  ]);
  const titles = Object.values(columns).map(
    ({ title, x }) => markup`<text class="column" x="${x}" y="14">${title}</text>`,
  );
  return markup`<section id="map"><h2>Who publishes what, and who receives it</h2>
${map.omitted === null ? null : markup`<p class="meta">${map.omitted}</p>`}
<svg viewBox="0 0 ${width} ${height}" aria-hidden="true">${titles}${edges}${[...boxes.values()].map(boxSvg)}</svg>
${listHtml(map)}</section>`;
}

/** Each event gets a band as tall as its new publishers or subscribers. A node that an earlier band has stays there. */
function layOut({ events }: EventMap): { readonly boxes: ReadonlyMap<string, Box>; readonly height: number } {
  const boxes = new Map<string, Box>();
  const unplaced = (nodes: readonly MapNode[]): readonly MapNode[] => nodes.filter(({ id }) => !boxes.has(id));
  let height = top;
  for (const { node, publishers, subscribers } of events) {
    const band = [
      { column: columns.publishers, nodes: unplaced(publishers) },
      { column: columns.events, nodes: [node] },
      { column: columns.subscribers, nodes: unplaced(subscribers) },
    ];
    const rows = Math.max(...band.map(({ nodes }) => nodes.length));
    for (const { column, nodes } of band)
      for (const [row, each] of nodes.entries())
        boxes.set(each.id, { node: each, column, y: height + (row + (rows - nodes.length) / 2) * rowHeight });
    height += rows * rowHeight;
  }
  return { boxes, height };
}

function edgeSvg(from: Box | undefined, to: Box | undefined): Markup | null {
  if (from === undefined || to === undefined) return null;
  const [x1, y1, x2, y2] = [
    from.column.x + from.column.width,
    from.y + boxHeight / 2,
    to.column.x,
    to.y + boxHeight / 2,
  ];
  const middle = (x1 + x2) / 2;
  return markup`<path d="M${x1} ${y1}C${middle} ${y1} ${middle} ${y2} ${x2} ${y2}m-6 -4l6 4l-6 4"/>\n`;
}

function boxSvg({ node: { label, detail, state }, column, y }: Box): Markup {
  const isEvent = state === 'event';
  const x = column.x + (isEvent ? column.width / 2 : 10);
  return markup`<g class="${state}"><title>${label}</title>
<rect x="${column.x}" y="${y}" width="${column.width}" height="${boxHeight}" rx="${isEvent ? boxHeight / 2 : 5}"/>
<text x="${x}" y="${y + (isEvent ? 23 : 16)}">${shortenName(printable(label), column.characters)}</text>
${isEvent ? null : markup`<text class="detail" x="${x}" y="${y + 31}">${detail}</text>`}</g>\n`;
}

/** The map as a list, for narrow screens and screen readers. */
function listHtml({ events }: EventMap): Markup {
  const line = (direction: string, { label, detail, state }: MapNode): Markup =>
    markup`<dd class="${state}">${direction} <code>${label}</code> <span>${detail}</span></dd>`;
  const entries = events.map(({ node, publishers, subscribers }) => [
    markup`<dt><code>${node.label}</code></dt>`,
    publishers.map((each) => line('from', each)),
    subscribers.map((each) => line('to', each)),
  ]);
  return markup`<dl>${entries}</dl>`;
}

function noSubscriberSvg(event: Box | undefined): Markup | null {
  if (event === undefined) return null;
  return markup`<text class="detail group" x="${columns.subscribers.x + 10}" y="${event.y + 23}">no known subscriber</text>`;
}
