import { figuresOfRow, overviewColumns, type Overview } from '../../core/overview.js';
import { mapHtml } from './map.js';
import { commandBox, markup, table, type Markup } from './markup.js';

export function overviewHtml({ risks, services, map, next }: Overview): Markup {
  const rows = services.map((row) => [row.name, ...figuresOfRow(row)]);
  const steps = next.map(({ title, command }) => markup`<li>${title}${commandBox(command)}</li>`);
  return markup`<div id="overview">
<section><h2>Risk</h2>
<ul>${risks.map((risk) => markup`<li>${risk}</li>`)}</ul>
${rows.length === 0 ? null : table('Handlers by service and stage', overviewColumns, rows)}</section>
<section><h2>Next steps</h2>
${steps.length === 0 ? markup`<p>No command can be run now. The plan lists any manual work and unmet gates.</p>` : markup`<ol>${steps}</ol>`}</section>
</div>
${mapHtml(map)}`;
}
