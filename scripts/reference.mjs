// Writes docs/reference.md from the sources of `--help`, `explain`, the configuration and the runtime's settings. Build first. `--print` prints the page instead.
import { writeFileSync } from 'node:fs';
import { adapters } from '../dist/src/adapters/registry.js';
import { BROKER_BUSES } from '../dist/src/analysis/models/symfony/brokers.js';
import { allRules, findQuestionKind, loweringHeuristics, pagedRules, unlistedHeuristics } from '../dist/src/cli/explain/rules.js';
import { commandTexts, describeFlag, flagGroups } from '../dist/src/cli/help.js';
import { createProgram } from '../dist/src/cli/program.js';
import { questionKinds } from '../dist/src/rewrite/engine/questions/kinds.js';
import { earlyCommits } from '../dist/src/cli/explain/ids/early-commits.js';
import { relayEvents } from '../dist/src/cli/explain/ids/relay-events.js';
import { caughtSummary } from './caught.mjs';
import { readAlerts, readConfigFields, readMetrics, readRelayVariables } from './reference-sources.mjs';

/** @type {(text: string) => string} */
const code = (text) => `\`${text}\``;

/**
 * Turns a terminal's text into Markdown: quoted words become code, and no placeholder is taken for HTML.
 * @type {(text: string) => string}
 */
const prose = (text) =>
  text.replace(/`[^`]*`|(?<![\w`])'([^'`]+)'(?!\w)|</g, (all, quoted) => (all === '<' ? '&lt;' : quoted ? code(quoted) : all));

/** @type {(head: string[], rows: string[][]) => string} */
const table = (head, rows) =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`).join('\n');

const rulesOf = (group) => allRules().filter((rule) => rule.group === group);
const byId = (rules) => rules.toSorted((a, b) => (a.id < b.id ? -1 : 1));
const meaning = ({ text, pain, cure }) => prose([text, pain, cure].filter(Boolean).join(' '));
const ruleTable = (rules) => table(['Id', 'Meaning'], rules.map((rule) => [code(rule.id), meaning(rule)]));
const severityTable = (rules) => table(['Id', 'Severity', 'Meaning'], rules.map((rule) => [code(rule.id), rule.severity, prose(`${rule.text} ${rule.cure}`)]));
const flagTable = (title, options) =>
  options.length === 0 ? [] : table([title, 'Meaning'], options.map((option) => [code(option.flags), prose(describeFlag(option))]));

function commandSections() {
  const { commands } = createProgram(() => undefined);
  const committing = commands.filter((command) => flagGroups(command).git.length > 0);
  const { common, git } = flagGroups(committing[0]);
  const describe = (option) => `${option.flags} ${describeFlag(option)}`;
  const listOwn = (command) => [...flagGroups(command).usual, ...flagGroups(command).advanced].filter(({ hidden }) => !hidden);
  const findUsers = (option) => commands.filter((command) => listOwn(command).map(describe).includes(describe(option)));
  const isShared = (option) => findUsers(option).length > 1;
  const shared = new Map(commands.flatMap(listOwn).filter(isShared).map((option) => [describe(option), option]));
  const sharedRows = [...shared.values()].map((option) => [
    code(option.flags),
    findUsers(option).map((command) => code(command.name())).join(', '),
    prose(describeFlag(option)),
  ]);
  return [
    'Without a command, `outboxify` starts the wizard, which also takes `--subscribers`. `--version` prints the version.',
    flagTable('Flag of every command', common),
    `These commands can commit what they write: ${committing.map((command) => code(command.name())).join(', ')}.`,
    flagTable('Git flag', git),
    table(['Shared flag', 'Commands', 'Meaning'], sharedRows.sort()),
    ...Object.entries(commandTexts).flatMap(([name, { usage, about }]) => {
      const own = listOwn(commands.find((command) => command.name() === name)).filter((option) => !isShared(option));
      const block = `\`\`\`\noutboxify ${usage.replace(/\n +/g, '\n')}\n\`\`\``;
      return [`### ${name}`, block, prose(about), flagTable('Flag', own)];
    }),
  ];
}

function pageTable(room) {
  const rules = byId(pagedRules.filter((rule) => rule.room === room));
  return table(['Id', 'Problem'], rules.map(({ id, title }) => [`[${code(id)}](../src/check/${room}/rules/${id}.md)`, prose(title)]));
}

function describeRoles({ effects = [], subscribers = [] }) {
  const has = (...kinds) => effects.some(({ effect }) => kinds.includes(effect));
  const roles = [has('write', 'stage') && 'writes', has('publish', 'request') && 'publishes', subscribers.length > 0 && 'subscribers'];
  return roles.filter(Boolean).join(', ') || 'calls and wiring';
}

function libraryTable() {
  const rows = [...new Set(adapters.map(describeRoles))].sort().map((roles) => {
    const packages = adapters.filter((adapter) => describeRoles(adapter) === roles).flatMap(({ enablers }) => enablers);
    return [roles, [...new Set(packages)].sort().map(code).join(', ')];
  });
  return table(['What is read', 'Packages'], rows);
}

function refusalSections() {
  const remark = ' Only the explicit form refuses for this reason.';
  const rules = byId(rulesOf('refusal of a rewrite'));
  const ofExplicitForm = rules.filter(({ text }) => text.includes(remark));
  return [
    ruleTable(rules.filter((rule) => !ofExplicitForm.includes(rule))),
    '### Only in the explicit form',
    ruleTable(ofExplicitForm.map((rule) => ({ ...rule, text: rule.text.replace(remark, '') }))),
  ];
}

function heuristicSection(title, isInSection) {
  const rules = rulesOf('heuristic').filter(({ id }) => isInSection(id));
  const rows = rules.map(({ id, text }) => [code(id), prose(text)]);
  return [`### ${title}`, prose(rules[0].details[0]), table(['Id', 'What it assumes'], rows)];
}

const namedTable = (head, rows) => table(head, rows.map(([name, ...cells]) => [code(name), ...cells.map(prose)]));

const sections = {
  Commands: commandSections(),
  Configuration: [namedTable(['Field of outboxify.json', 'Meaning'], readConfigFields())],
  'Settings of the relay': [namedTable(['Variable on Node', 'Default', 'Meaning'], readRelayVariables())],
  Metrics: [namedTable(['Metric', 'Meaning'], readMetrics())],
  Alerts: [namedTable(['Alert', 'Meaning'], readAlerts())],
  'Events of the relay': [namedTable(['Event in its log', 'Meaning'], Object.entries(relayEvents))],
  // No runtime reports `contention`. `explain` knows it for the sake of stored rows.
  'Early commits': [namedTable(['Reason', 'Meaning'], Object.entries(earlyCommits).filter(([id]) => id !== 'contention'))],
  Questions: [
    'See [how to answer](commands.md#questions-and-risks).',
    table(
      ['Kind', 'Choices', 'Meaning'],
      byId([...questionKinds.keys()].map(findQuestionKind)).map((rule) => [code(rule.id), rule.question.choices.map(code).join(', '), meaning(rule)]),
    ),
  ],
  Refusals: refusalSections(),
  Gates: [ruleTable(byId(rulesOf('gate that is not met')))],
  Rules: [
    '### Findings of scan',
    ruleTable(rulesOf('finding')),
    '### Checks of code and migrations',
    severityTable(rulesOf('rule of check').filter(({ severity }) => severity !== undefined)),
    '### Checks of tables',
    caughtSummary,
    pageTable('schema'),
    '### Checks of MongoDB',
    ruleTable(rulesOf('rule of check').filter(({ severity }) => severity === undefined)),
    '### Checks of hand-written outboxes',
    pageTable('outboxes'),
    '### Results of prove',
    severityTable(rulesOf('result of prove')),
  ],
  'Safe publishes': ['`scan` gives one of these reasons for a publish that is not a finding.', ruleTable(rulesOf('safe publish'))],
  Heuristics: [
    'A heuristic guesses from a name what your code means, and can hide a finding. To turn one off for every command, list its id under\n`disabledHeuristics` in `outboxify.json`. Rules that recognise writes and publishes cannot be turned off; where they miss a call,\ndeclare it under `publishers` or `writers`.',
    ...heuristicSection('Heuristics that reports name', (id) => !unlistedHeuristics.has(id) && !loweringHeuristics.has(id)),
    ...heuristicSection('Heuristics that reports do not name', (id) => unlistedHeuristics.has(id)),
    ...heuristicSection('Heuristics that lower a finding to a warning', (id) => loweringHeuristics.has(id)),
  ],
  Guesses: [
    '`rewrite` judges a call by its name if it runs neither your code nor that of a known client. `disabledHeuristics` turns one off.',
    table(['Id', 'What it assumes'], rulesOf('guess of a rewrite').map(({ id, text }) => [code(id), prose(text)])),
  ],
  Libraries: [
    `In PHP, \`scan\` reads Doctrine, Messenger, ${[...BROKER_BUSES].join(', ')}. In Node, it reads the packages below. \`rewrite\` supports fewer.`,
    libraryTable(),
  ],
};

const blocks = [
  '# Reference',
  '<!-- Generated by scripts/reference.mjs. Edit the sources and run it again. -->',
  '`outboxify <command> --help` and `outboxify explain <id>` print the same texts. `explain` adds reasons, examples and the exact conditions.',
  Object.keys(sections).map((title) => `- [${title}](#${title.toLowerCase().replaceAll(' ', '-')})`).join('\n'),
  ...Object.entries(sections).flatMap(([title, parts]) => [`## ${title}`, ...parts.flat()]),
];
const page = `${blocks.join('\n\n')}\n`;
if (process.argv.includes('--print')) process.stdout.write(page);
else writeFileSync(new URL('../docs/reference.md', import.meta.url), page);
