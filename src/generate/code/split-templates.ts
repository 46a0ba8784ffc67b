// The flat layout keeps each template whole, with all its exports. Where the run time lies apart, some are cut in pieces,
// so that optional code can be left out and the run time imports nothing from the team's files.
import path from 'node:path';
import { keepExports } from './tree-shake.js';

/** Exports that get a file of their own, beside their template. */
const pieces: Readonly<Record<string, { readonly from: string; readonly names: readonly string[] }>> = {
  'route-types.ts': { from: 'routes.ts', names: ['Route', 'AmqpOptions', 'MessageKey', 'TextFields', 'JobOptions'] },
  'relay/find-provider.ts': { from: 'relay/publishers.ts', names: ['FindProvider'] },
  'relay/rows-in-order.ts': { from: 'relay/rows.ts', names: ['claimRowsInOrder', 'readOrder'] },
  'relay/rows-of-leader.ts': { from: 'relay/rows.ts', names: ['prepareLeadership', 'takeLead'] },
  'relay/nats-headers.ts': { from: 'relay/nats-captured.ts', names: ['fillHeaders'] },
};

/** A team cannot add to the union in the run time. */
const customRoute = `  /** For a publisher of your own. */
  | { readonly transport: 'custom'; readonly settings: Readonly<Record<string, unknown>> }
`;

const without = (text: string, ...names: readonly string[]): string =>
  keepExports(text, (name) => !names.includes(name));

const edits: Readonly<Record<string, (text: string) => string>> = {
  'route-types.ts': (text) => text.replace('  /** The code did not tell', `${customRoute}$&`),
  'routes.ts': (text) => `import type { Route } from './route-types.js';

/** Where the relay sends each type of event that is saved with \`store\`. Those of \`withOutbox\` are in routes/. */
${text.slice(text.indexOf('export const routes'))}`,
  'relay/publishers.ts': (text) =>
    text
      .replace(/\n\/\*\*.*\nexport type FindProvider .*\n/, '')
      .replace('import type { Publisher }', "import type { FindProvider } from './find-provider.js';\n$&"),
  'relay/rows.ts': (text) => without(text, ...Object.values(pieces).flatMap(({ names }) => names)),
  'relay/leader.ts': (text) => without(text, 'leadId', 'leaders'),
  'relay/listen.ts': (text) => (text.includes('watchOutbox') ? without(text, 'listen') : text),
  'relay/optional-parts.ts': (text) => without(text.replace('?? allParts', '?? {}')),
  'relay/check.ts': (text) => text.replace('./open-database', './check-database'),
  'relay/fault.ts': (text) => text.replaceAll('DATABASE_URL', 'the database URL'),
  'relay/relay.module.ts': (text) =>
    text
      .replace('readRelayOptions()', 'readRelayOptions(process.env, parts)')
      .replace("from './options.js';\n", "$&import { parts } from './parts.js';\n"),
};

/** Returns the name of the template that a file is cut from, or else its own. */
export function sourceOf(target: string): string {
  // The team's own file may ignore the address that the check gives it.
  if (target === 'relay/check-database.ts') return 'relay/open-database.ts';
  return pieces[target]?.from ?? target;
}

/** Returns what a file has of its template, with imports that lead to the pieces. */
export function splitTemplate(target: string, template: string): string {
  const names = pieces[target]?.names;
  const text = names === undefined ? template : keepExports(template, (name) => names.includes(name));
  return (edits[target]?.(text) ?? text).replaceAll(
    /^import (type )?\{ (.*) \} from '(\.\.?\/)([\w-]+)\.js';/gm,
    (line, keyword: string | undefined, list: string, folder: string, stem: string) => {
      const from = path.posix.join(path.posix.dirname(target), folder, `${stem}.ts`);
      const stemOf = (name: string): string => {
        const [piece = from] =
          Object.entries(pieces).find(
            ([, each]) => each.from === from && each.names.includes(name.replace('type ', '')),
          ) ?? [];
        return path.posix.basename(piece, '.ts');
      };
      const imported = list.split(', ');
      if (imported.every((name) => stemOf(name) === stem)) return line;
      return [...new Set(imported.map(stemOf))]
        .map(
          (each) =>
            `import ${keyword ?? ''}{ ${imported.filter((name) => stemOf(name) === each).join(', ')} } from '${folder}${each}.js';`,
        )
        .join('\n');
    },
  );
}
