import { canLoseEvent } from '../../core/protection.js';
import type { Verdict } from '../../crash/verdicts.js';
import type { HandlerState } from '../../plan/handlers.js';
import { count } from '../../report/figures.js';
import { printable, type TextStyle } from '../../report/text.js';
import { isFault, type Report, type Result } from './report.js';

/** The worst first. */
const words: Readonly<Record<Verdict, string>> = {
  lost: 'lost',
  phantom: 'phantom',
  doubled: 'doubled',
  recovered: 'recovered',
  'cannot-tell': 'cannot tell',
};

const maxListed = 5;
const passed = 'No kill has lost a message.';

export function renderText(report: Report, style: TextStyle): string {
  const { results, notReached, blockedHosts } = report;
  const groups = Object.entries(words)
    .map(([verdict, word]) => ({ word, own: results.filter((each) => each.verdict === verdict) }))
    .filter(({ own }) => own.length > 0);
  const rest = notReached.length - maxListed;
  const blocks = [
    notReached.length === 0
      ? []
      : [
          `No message was seen from ${count(notReached.length, 'handler')} of the scan:`,
          ...notReached.slice(0, maxListed).map((handler) => `  ${nameHandler(handler)}`),
          ...(rest > 0 ? [`  and ${rest} more; --format json has all`] : []),
        ],
    blockedHosts.map((host) => printable(`Calls to '${host}' were blocked. To let them through: --allow-host ${host}`)),
    groups.flatMap(({ own }) => own.flatMap((result) => renderResult(result, style))),
    [
      ...(groups.length === 0 ? [] : [`${groups.map(({ word, own }) => `${own.length} ${word}`).join(', ')}.`]),
      ...(explainNothing(report).length > 0 || results.some((each) => isFault(each) || each.stopsHalfway)
        ? explainNothing(report)
        : [passed]),
    ],
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

function renderResult(result: Result, style: TextStyle): readonly string[] {
  const { verdict, name, reason, handler, stopsHalfway = [] } = result;
  const colour = isFault(result) ? style.red : verdict === 'cannot-tell' ? style.yellow : style.green;
  const details = [
    ...(handler === null
      ? []
      : [`${nameHandler(handler)}${canLoseEvent(handler.protection) ? ', whose rewrite states a gap' : ''}`]),
    reason,
    ...stopsHalfway.map((tables) =>
      printable(`stops halfway: a kill behind the earlier commit of ${tables} leaves no message`),
    ),
  ];
  return [
    `${colour(words[verdict].padEnd(11))}  ${style.bold(printable(name))}`,
    ...details.map((line) => `${' '.repeat(13)}${line}`),
  ];
}

function nameHandler({ name, file, line }: HandlerState): string {
  return printable(`${name} (${file}:${line})`);
}

/** Returns why nothing was tried, if that is so. */
function explainNothing({ results, commits, publishes }: Report): readonly string[] {
  if (results.some(({ verdict }) => verdict !== 'cannot-tell')) return [];
  const causes = [
    ...(commits > 0 ? [] : ['It saw no commit, and sees those of pg, mysql2, mariadb, mongodb and Doctrine.']),
    ...(publishes > 0
      ? []
      : ['It saw no publish, and sees those of BullMQ, Bull, amqplib, KafkaJS, MQTT.js and Messenger.']),
  ];
  const advice = 'The script has to reach a handler in a process of --start, outside of a container.';
  return ['Nothing was proved.', ...causes, ...(causes.length > 0 ? [advice] : [])];
}

export function renderJson(report: Report): string {
  const { commits, publishes, results, notReached, blockedHosts } = report;
  const toPlace = ({ name, file, line }: HandlerState): object => ({ name, file, line });
  const messages = results.map(({ verdict, unit, tables, message, handler, reason, stopsHalfway = [] }) => ({
    verdict,
    unit,
    tables,
    message,
    handler: handler && toPlace(handler),
    reason,
    stopsHalfway,
  }));
  const notes = explainNothing(report);
  const json = {
    schemaVersion: 1,
    commits,
    publishes,
    messages,
    notReached: notReached.map(toPlace),
    blockedHosts,
    notes,
  };
  return JSON.stringify(json, null, 2);
}
