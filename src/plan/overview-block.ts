import { figuresOfRow, overviewColumns, type Overview, type ServiceRow } from '../core/overview.js';
import type { Block } from './document.js';
import { code, text } from './markdown.js';
import { toMermaid } from './mermaid.js';

/** The most handlers and events in the plan's map. */
export const planMapSize = 5;
const mostRows = 8;

/** The first screen of the plan. The map comes last, because its source is long where Mermaid is not rendered. */
export function overviewBlock({ risks, services, map, next }: Overview, notRead: string | null): Block {
  const paragraphs = [
    ['## Overview'],
    [...risks, ...(notRead === null ? [] : [`The scan is incomplete. ${text(notRead)}`])].map((risk) => `- ${risk}`),
    tableLines(services),
    services.length > mostRows ? [`The table shows ${mostRows} of ${services.length} services.`] : [],
    ['**Next steps**'],
    next.length === 0
      ? ['No command can be run now. Any unticked step below is manual work, or waits for a gate.']
      : next.map(({ title, command }, index) => `${index + 1}. ${title}: ${code(command)}`),
    ...(map.events.length === 0
      ? []
      : [['**Publishers, events and subscribers**'], ['```mermaid', ...toMermaid(map), '```']]),
    map.omitted === null ? [] : [`${map.omitted} All are listed below.`],
  ];
  const lines = paragraphs.filter(({ length }) => length > 0).flatMap((paragraph) => ['', ...paragraph]);
  return { key: 'overview', lines: lines.slice(1) };
}

function tableLines(services: readonly ServiceRow[]): readonly string[] {
  if (services.length === 0) return [];
  const rows = services.slice(0, mostRows).map((row) => [code(row.name).replaceAll('|', '\\|'), ...figuresOfRow(row)]);
  const alignment = overviewColumns.map((_, index) => (index === 0 ? '---' : '--:'));
  return [overviewColumns, alignment, ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}
