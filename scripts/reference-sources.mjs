// Reads the rows of docs/reference.md that no module exports: from the schema, the runtime's source and the alert rules.
import { readFileSync } from 'node:fs';
import { globSync } from 'tinyglobby';
import { parse } from 'yaml';

/** @type {(file: string) => string} */
const read = (file) => readFileSync(file, 'utf8').replaceAll('\r\n', '\n');
const RUNTIME = 'packages/runtime/src';

/** @type {() => string[][]} Returns each described field of outboxify.json that has an effect. */
export function readConfigFields() {
  const list = ({ properties = {} }, prefix) =>
    Object.entries(properties).flatMap(([name, field]) => [
      ...(field.description === undefined || field.deprecated ? [] : [[prefix + name, field.description]]),
      ...list(field.items ?? field, `${prefix}${name}${field.items ? '[]' : ''}.`),
    ]);
  return list(JSON.parse(read('schemas/config.schema.json')), '');
}

/** @type {() => string[][]} Returns the variables of `RelayOptions`, each with the default that the relay reads. */
export function readRelayVariables() {
  const reader = read(`${RUNTIME}/dispatch/relay/read-options.ts`);
  const comments = read(`${RUNTIME}/dispatch/relay/options.ts`).split('interface RelayOptions')[1];
  return [...comments.matchAll(/\/\*\*[\s*]*`(OUTBOX_\w+)`[:,] ([^]*?)\*\//g)].map(([, name, text]) => {
    const given = new RegExp(`'${name}'(?:, \\[?|\\] \\|\\| )(?:listenUrl === '' \\? )?('[\\w.]+'|[\\d_]+)`).exec(reader);
    const meaning = text.replace(/\s*\n\s*(?:\* )?/g, ' ').trim();
    return [name, given?.[1].replaceAll('_', '') ?? '', meaning[0].toUpperCase() + meaning.slice(1)];
  });
}

/** @type {() => string[][]} Returns each metric of the Node runtime with its help text. */
export function readMetrics() {
  const source = globSync(`${RUNTIME}/{telemetry/*,scope/off-switch}.ts`).map(read).join('\n');
  const shapes = [
    /^ +(?<name>outbox_\w+): \['\w+', '(?<help>.*?)'[,\]]/gm,
    /name: '(?<name>(?:out|in)box_\w+)',\n.*\n +help: '(?<help>.*)'/g,
    /const help = ['"](?<help>.*)['"];\n.*addToCounter\('(?<name>\w+)'/g,
  ];
  const rows = shapes.flatMap((shape) => [...source.matchAll(shape)].map(({ groups }) => [groups.name, groups.help]));
  const missed = source.match(/(?<=')(?:out|in)box_\w+_total(?=')/g).find((name) => !rows.some(([each]) => each === name));
  if (missed !== undefined) throw new Error(`The help text of the metric '${missed}' was not found.`);
  return rows.sort();
}

/** @type {() => string[][]} Returns each alert. Where recovery and the relay share a name, the text is recovery's. */
export function readAlerts() {
  const rules = globSync('templates/deploy/*.alerts.yaml')
    .sort()
    .map((file) => parse(read(file)))
    // The scopes' file is only a list of groups, which the others include.
    .flatMap((content) => (content.groups ?? content).flatMap((group) => group.rules));
  return rules
    .filter(({ alert }, index) => rules.findIndex((rule) => rule.alert === alert) === index)
    .map(({ alert, annotations: { summary, description = '' } }) => [
      alert,
      `${summary} ${description}`.trim().replaceAll('example-service', 'the service').replace(/\{\{ \$labels\.(\w+) \}\}/g, '<$1>'),
    ])
    .sort();
}
