import { invocation } from '../core/invocation.js';

/** Earlier wordings of the plan's lines. Users' ticks and notes are attached to a line by its text, so every rewording needs an entry. */
const rewordings: readonly (readonly [before: string, now: string])[] = [
  ['npx outboxify ', `${invocation} `],
  ['` is content ', '` passes '],
  ['Gate, not met: ', 'Waiting for: '],
  ['a handler at dual-publish', 'at least one handler at dual-publish'],
  ['## Handlers, most painful first', '## Handlers, highest priority first'],
  ['The legacy publish goes on;', 'The legacy publish stays;'],
  ['The legacy publish stays;', 'The direct publish stays;'],
  ['with its legacy code', 'with its original code'],
  ['## Guard', '## Prevent new dual writes'],
  ['by hand, since no rewrite of it can be proved', 'by hand, because outboxify cannot verify a rewrite'],
  ['once dual-publish is done by hand, this plan says how', 'the command appears here once dual-publish is done'],
  [
    'if what it listens to gets this event, which the code does not tell',
    'if it receives this event (the code does not show that)',
  ],
  [' gets this event, which the code does not tell', ' receives this event (the code does not show that)'],
  ['a message through bullmq', 'a message through bull'],
  [' · unknown · ', ' · http · '],
];

/** Returns what identifies a line across versions and runs: its current wording, without its tick and optional flags. */
export function identity(line: string): string {
  return rewordings
    .reduce((text, [before, now]) => text.replaceAll(before, now), line.replace(/^- \[[ xX]\] /, ''))
    .replace(/ --(?:write|commit)\b| --subscribers [^`]*/g, '')
    .trimEnd();
}
