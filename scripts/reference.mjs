// Writes docs/reference.md from the sources of `--help` and `explain`. Build first. `--print` prints the page instead.
import { writeFileSync } from 'node:fs';
import { adapters } from '../dist/src/adapters/registry.js';
import { BROKER_BUSES } from '../dist/src/analysis/models/symfony/brokers.js';
import { allRules, findQuestionKind, pagedRules, unlistedHeuristics } from '../dist/src/cli/explain/rules.js';
import { commandTexts, describeFlag, flagGroups } from '../dist/src/cli/help.js';
import { createProgram } from '../dist/src/cli/program.js';
import { questionKinds } from '../dist/src/rewrite/engine/questions/kinds.js';
import { caughtTable } from './caught.mjs';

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
const meaning = ({ text, pain, cure, details = [] }) => [[text, pain, cure].filter(Boolean).join(' '), ...details].map(prose).join('<br><br>');
const ruleTable = (rules) => table(['Id', 'Meaning'], rules.map((rule) => [code(rule.id), meaning(rule)]));
const severityTable = (rules) => table(['Id', 'Severity', 'Meaning'], rules.map((rule) => [code(rule.id), rule.severity, meaning(rule)]));
const flagTable = (title, options) =>
  options.length === 0 ? [] : table([title, 'Meaning'], options.map((option) => [code(option.flags), prose(describeFlag(option))]));

function commandSections() {
  const { commands } = createProgram(() => undefined);
  const committing = commands.filter((command) => flagGroups(command).git.length > 0);
  const { common, git } = flagGroups(committing[0]);
  return [
    'Without a command, `outboxify` starts the wizard, which also takes `--subscribers`. `--version` prints the version.',
    flagTable('Flag of every command', common),
    `These commands can commit what they write: ${committing.map((command) => code(command.name())).join(', ')}.`,
    flagTable('Git flag', git),
    ...Object.entries(commandTexts).flatMap(([name, { usage, about }]) => {
      const { usual, advanced } = flagGroups(commands.find((command) => command.name() === name));
      const block = `\`\`\`\noutboxify ${usage.replace(/\n +/g, '\n')}\n\`\`\``;
      return [`### ${name}`, block, prose(about), flagTable('Flag', usual), flagTable('Advanced flag', advanced)];
    }),
  ];
}

function pageTable(room) {
  const rules = byId(pagedRules.filter((rule) => rule.room === room));
  return table(['Id', 'Problem'], rules.map(({ id, title }) => [`[${code(id)}](../src/check/${room}/rules/${id}.md)`, prose(title)]));
}

function libraryRow({ enablers, effects = [], subscribers = [] }) {
  const has = (...kinds) => effects.some(({ effect }) => kinds.includes(effect));
  const roles = [has('write', 'stage') && 'writes', has('publish', 'request') && 'publishes', subscribers.length > 0 && 'subscribers'];
  return [enablers.map(code).join(', '), roles.filter(Boolean).join(', ') || 'calls and wiring'];
}

function heuristicTable(isListed) {
  const rules = rulesOf('heuristic').filter(({ id }) => unlistedHeuristics.has(id) !== isListed);
  return table(['Id', 'What it assumes'], rules.map(({ id, text }) => [code(id), prose(text)]));
}

const sections = {
  Commands: commandSections(),
  Questions: [
    "A question's id begins with its kind. Answer with `--answer id=value`; if no choice is true, change the handler by hand.\n`outboxify explain <kind>` adds an example.",
    table(
      ['Kind', 'Choices', 'Meaning'],
      byId([...questionKinds.keys()].map(findQuestionKind)).map((rule) => [code(rule.id), rule.question.choices.map(code).join(', '), meaning(rule)]),
    ),
  ],
  Refusals: ['A refused rewrite changes no file.', ruleTable(byId(rulesOf('refusal of a rewrite')))],
  Gates: ['These are the reasons why a step has to wait.', ruleTable(byId(rulesOf('gate that is not met')))],
  Rules: [
    '### Findings of scan',
    ruleTable(rulesOf('finding')),
    '### Checks of code and migrations',
    severityTable(rulesOf('rule of check').filter(({ severity }) => severity !== undefined)),
    '### Checks of tables',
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
    ...[true, false].flatMap((isListed) => [
      isListed ? '### Heuristics that reports name' : '### Heuristics that reports do not name',
      prose(rulesOf('heuristic').find(({ id }) => unlistedHeuristics.has(id) !== isListed).details[0]),
      heuristicTable(isListed),
    ]),
  ],
  Guesses: [
    '`rewrite` judges a call by its name if it runs neither your code nor that of a known client. It prints each of these guesses on which a protection rests.\n`disabledHeuristics` turns one off.',
    table(['Id', 'What it assumes'], rulesOf('guess of a rewrite').map(({ id, text }) => [code(id), prose(text)])),
  ],
  Libraries: [
    `In PHP, \`scan\` reads Doctrine, Messenger, ${[...BROKER_BUSES].join(', ')}. In Node, it reads the packages below. \`rewrite\` supports fewer.`,
    table(['Packages', 'What is read'], adapters.map(libraryRow)),
  ],
  'Tested regressions': [caughtTable],
};

const blocks = [
  '# Reference',
  '<!-- Generated by scripts/reference.mjs. Edit the sources and run it again. -->',
  '`outboxify <command> --help` and `outboxify explain <id>` print the same texts.',
  Object.keys(sections).map((title) => `- [${title}](#${title.toLowerCase().replaceAll(' ', '-')})`).join('\n'),
  ...Object.entries(sections).flatMap(([title, parts]) => [`## ${title}`, ...parts.flat()]),
];
const page = `${blocks.join('\n\n')}\n`;
if (process.argv.includes('--print')) process.stdout.write(page);
else writeFileSync(new URL('../docs/reference.md', import.meta.url), page);
