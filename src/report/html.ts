import { createHash } from 'node:crypto';
import { listNotRead, notReadSentence } from '../core/not-read.js';
import type { Overview } from '../core/overview.js';
import type { ScanResult } from '../core/report.js';
import { countFigures, figuresSentence, statsSentence } from './figures.js';
import { findingsHtml, type FindingCard } from './html/findings.js';
import { listingsHtml } from './html/listings.js';
import { markup, trusted, type Markup } from './html/markup.js';
import { overviewHtml } from './html/overview.js';
import { script } from './html/script.js';
import { styles } from './html/styles.js';
import type { LinesOf } from './html/witness-code.js';
import type { ToolName } from './json.js';
import { remarksOf } from './remarks.js';

export interface HtmlOptions {
  readonly tool: ToolName;
  readonly overview: Overview;
  /** The findings, in the order to show them. */
  readonly cards: readonly FindingCard[];
  /** Returns the text of a source file, for the excerpts. */
  readonly read: (file: string) => string | null;
}

/** One self-contained file. Its policy lets the browser fetch nothing, and run no script but the report's own. */
export function renderHtml(result: ScanResult, { tool, overview, cards, read }: HtmlOptions): string {
  const policy = `default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${createHash('sha256').update(script).digest('base64')}'`;
  const title = `Dual writes in ${result.root.split(/[\\/]/).at(-1) ?? ''}`;
  const [findings, listings] = [findingsHtml(cards, linesReader(read)), listingsHtml(result)];
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${trusted(policy)}">
<title>${title}</title>
<style>${trusted(styles)}</style>
</head>
<body>
<header><h1>${title}</h1>
<nav>${findings && markup`<a href="#findings">Findings (${cards.length})</a>`}${listings && markup`<a href="#other">Other results</a>`}</nav></header>
<main>
<p class="meta">${figuresSentence(countFigures(result))} ${statsSentence(result)} ${tool.name} ${tool.version}</p>
${noticesHtml(result)}
${overviewHtml(overview)}
${findings}
${listings}
</main>
<script>${trusted(script)}</script>
</body>
</html>
`.markup;
}

/** What the scan did not read. The first notice is always shown; more would push the overview off the screen. */
function noticesHtml(result: ScanResult): Markup | null {
  const [first, ...rest] = [notReadSentence(listNotRead(result)), ...remarksOf(result)].filter((each) => each !== null);
  if (first === undefined) return null;
  if (rest.length === 0) return markup`<p class="notice">${first}</p>`;
  return markup`<details class="notice"><summary>${first}</summary>${rest.map((each) => markup`<p>${each}</p>`)}</details>`;
}

function linesReader(read: HtmlOptions['read']): LinesOf {
  const cache = new Map<string, readonly string[] | null>();
  return (file) =>
    cache.getOrInsertComputed(
      file,
      () =>
        read(file)
          ?.replace(/^\ufeff/, '')
          .split(/\r?\n/) ?? null,
    );
}
