import { isScalar, parseDocument, visit } from 'yaml';
import { expandVariables, parseDotenv, type Expansion } from '../../workspace/dotenv.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findFiles } from './glob.js';

/** Stands for the part of a string that no committed file tells: `amqp://` may be known when the password is not. */
export const UNKNOWN_TEXT = '\0';

/** The environment variables of production, as far as committed files tell. `.env.local` is never read. */
export interface Environment {
  /** From `.env` or `.env.dist`, `.env.prod`, and a Compose file for production. */
  readonly variables: ReadonlyMap<string, string>;
  /** From example files and other Compose files. They count only if nothing else sets a variable. */
  readonly examples: ReadonlyMap<string, string>;
}

const EXAMPLE_FILES = [
  '.env.example',
  '.env.prod.example',
  '.env.prod.dist',
  '.env.dist',
  '.env.sample',
  '.env.example_docker',
  '.env.example.docker',
  '.env.template',
];

/** `folders`: where the files may be, the one that wins last. */
export function readEnvironment(workspace: Workspace, folders: readonly string[]): Environment {
  const variables = new Map<string, string>();
  const examples = new Map<string, string>();
  for (const folder of folders) {
    const read = (name: string): string | null => workspace.read(joinPath(folder, name));
    readDotenv(read('.env') ?? read('.env.dist') ?? '', variables);
    const production = readDotenv(read('.env.prod') ?? '', variables);
    const composeFiles = findFiles(workspace, joinPath(folder, '{docker-,}compose*.{yaml,yml}'));
    for (const file of composeFiles.filter((each) => !/(?:dev|test|ci|override|local)[^/]*$/.test(each))) {
      // A real variable wins over the `.env` files.
      readCompose(workspace.read(file) ?? '', variables, /prod[^/]*$/.test(file) ? variables : examples);
    }
    // `sync://` in `.env` lets developers work without the broker that the containers get.
    for (const [name, value] of examples)
      if (variables.get(name)?.startsWith('sync://') === true && !production.includes(name)) variables.set(name, value);
    for (const name of EXAMPLE_FILES.toReversed()) readDotenv(read(name) ?? '', examples);
  }
  // This transport delivers nothing, so production has another value.
  for (const values of [variables, examples])
    for (const [name, value] of values) if (value.startsWith('in-memory://')) values.delete(name);
  return { variables, examples };
}

function toExpansion(variables: ReadonlyMap<string, string>): Expansion {
  return { lookUp: (name) => variables.get(name), unknown: UNKNOWN_TEXT };
}

/** Returns the names that it has set. */
function readDotenv(text: string, variables: Map<string, string>): readonly string[] {
  const found = parseDotenv(text, toExpansion(variables));
  for (const [name, value] of Object.entries(found)) variables.set(name, value);
  return Object.keys(found);
}

/** Takes `NAME: value` and `- NAME=value` wherever they stand, since services often share them through an anchor. */
function readCompose(text: string, known: ReadonlyMap<string, string>, target: Map<string, string>): void {
  const take = (assignment: string): void => {
    const [, name, value = ''] = /^([A-Z_][A-Z\d_]*)=(.+)/.exec(assignment) ?? [];
    const expanded = expandVariables(value, toExpansion(known));
    if (name !== undefined && !expanded.startsWith(UNKNOWN_TEXT)) target.set(name, expanded);
  };
  visit(parseDocument(text, { schema: 'failsafe' }), {
    Pair: (_, { key, value }) => (isScalar(value) ? take(`${String(key)}=${String(value)}`) : undefined),
    Scalar: (place, item) => (typeof place === 'number' ? take(String(item)) : undefined),
  });
}
