import { busLabel, type Finding } from '../../core/finding.js';
import { labelMessage } from '../../core/jobs.js';
import { byStake } from '../../core/stake.js';
import { titleOf } from '../../core/subject.js';
import { findingSentence } from '../annotation.js';
import { count } from '../figures.js';
import { commandBox, markup, type Markup } from './markup.js';
import { stepNumber, witnessCode, type LinesOf } from './witness-code.js';
import { isOneOff, splitOneOffs } from '../../core/one-off.js';

/** A finding, and what to do about it. */
export interface FindingCard {
  readonly finding: Finding;
  /** Empty if the handler is in no service. */
  readonly service: string;
  readonly fix: 'automatic' | 'needs answers' | 'by hand' | 'warning only' | 'left on purpose';
  /** What to know before running the command. */
  readonly notes: readonly string[];
  readonly command: string;
}

/** The script matches each `key` with the card's `data-` attribute of that name. */
const filters: readonly { key: string; label: string; valueOf: (card: FindingCard) => string }[] = [
  { key: 'service', label: 'Service', valueOf: ({ service }) => service || '(no service)' },
  { key: 'kind', label: 'Kind', valueOf: ({ finding }) => finding.kind },
  { key: 'stage', label: 'Stage', valueOf: ({ finding }) => finding.stage },
  { key: 'fix', label: 'Fix', valueOf: ({ fix }) => fix },
];

export function findingsHtml(cards: readonly FindingCard[], linesOf: LinesOf): Markup | null {
  if (cards.length === 0) return null;
  const selects = filters.map(({ key, label, valueOf }) => {
    const options = [...new Set(cards.map(valueOf))]
      .sort()
      .map((value) => markup`<option value="${value}">${value}</option>`);
    return markup`<label>${label}<select name="${key}"><option value="">All</option>${options}</select></label>\n`;
  });
  const cardOf = new Map(cards.map((card) => [card.finding, card]));
  const ordered = splitOneOffs(byStake([...cardOf.keys()]))
    .flat()
    .flatMap((finding) => cardOf.get(finding) ?? []);
  return markup`<section id="findings"><h2>Findings</h2>
<form role="search" hidden><label class="search">Search<input type="search" name="text" placeholder="Handler, event, file or id"></label>
${selects}<button type="reset">Clear</button></form>
<p class="meta" role="status">${count(cards.length, 'finding')}</p>
${ordered.map((card) => cardHtml(card, linesOf))}</section>`;
}

function cardHtml(card: FindingCard, linesOf: LinesOf): Markup {
  const { finding, service, fix, notes, command } = card;
  const { id, handler, kind, stage, severity, confidence, publish, witness } = finding;
  const event = labelMessage(publish);
  const facts = [
    service,
    isOneOff(finding) ? 'one-off script' : '',
    event,
    busLabel(publish),
    `${confidence} confidence`,
    id,
  ].filter((fact) => fact !== '');
  const searchText = [titleOf(handler), handler.file, ...facts].join(' ').toLowerCase();
  const steps = witness.map(
    (step) =>
      markup`<li class="${step.role}">${stepNumber(step)}<span>${step.text} <span class="meta">${step.file.split('/').at(-1) ?? ''}:${step.line}</span></span></li>\n`,
  );
  return markup`<article id="${id}" class="${stage === 'legacy' ? severity : 'warning'}" data-text="${searchText}"${filters.map(({ key, valueOf }) => markup` data-${key}="${valueOf(card)}"`)}>
<h3><code>${titleOf(handler)}</code> <span class="badge">${stage === 'legacy' ? kind : stage}</span></h3>
<p class="meta">${facts.join(' · ')}</p>
<p>${findingSentence(finding)}</p>
<div class="witness"><ol aria-label="Witness">${steps}</ol><div>${witnessCode(witness, linesOf)}</div></div>
<h4>Fix: ${fix}</h4>${notes.map((note) => markup`<p>${note}</p>`)}${commandBox(command)}
</article>\n`;
}
