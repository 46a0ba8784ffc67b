// Umzug leaves the form of a migration to the project, so a new one follows the newest that is there.
import type { FoundTool, ToolProject } from './tool.js';

/** What `up` and `down` are called with. */
interface Argument {
  readonly pattern: string;
  readonly type: string;
  /** The type of Sequelize that `type` names. */
  readonly imported: 'QueryInterface' | 'Sequelize';
  /** The expression that has `query`. */
  readonly connection: string;
}

export interface Shape {
  /** `up` and `down` each, or an object with both: as the module's default, or as a constant. */
  readonly exports: 'functions' | 'default' | 'constant';
  /** Whether the object has the name under which Umzug records it. */
  readonly hasName: boolean;
  /** Whether the constant is declared as Umzug's `RunnableMigration`. */
  readonly isRunnable: boolean;
  readonly argument: Argument;
}

const queryInterface = { imported: 'QueryInterface', connection: 'queryInterface.sequelize' } as const;

const ARGUMENTS = {
  ofCli: { ...queryInterface, pattern: 'queryInterface', type: 'QueryInterface' },
  context: { ...queryInterface, pattern: '{ context: queryInterface }', type: '{ context: QueryInterface }' },
  inContext: {
    ...queryInterface,
    pattern: '{ context: { queryInterface } }',
    type: '{ context: { queryInterface: QueryInterface } }',
  },
  connection: {
    imported: 'Sequelize',
    connection: 'sequelize',
    pattern: '{ context: sequelize }',
    type: '{ context: Sequelize }',
  },
} as const satisfies Record<string, Argument>;

export function readShape({ files }: FoundTool, { dependencies }: ToolProject): Shape {
  const hasOnlyUmzug = dependencies.has('umzug') && !dependencies.has('sequelize-cli');
  const newest = files.findLast(({ text }) => /\bup\b/.test(text))?.text;
  const text = newest ?? '';
  const isUmzug = newest === undefined ? hasOnlyUmzug : /\bcontext\b|\bRunnableMigration\b/.test(text);
  if (!isUmzug) return { exports: 'default', hasName: false, isRunnable: false, argument: ARGUMENTS.ofCli };
  const argument = chooseArgument(text);
  const hasFunctions = /^(?:export (?:const|async function|function) |(?:module\.)?exports\.)up\b/m.test(text);
  // The name of an index or a column stands deeper than `up` does.
  const margin = /^([ \t]+)(?:async )?up\b/m.exec(text)?.[1] ?? '';
  const hasName = new RegExp(String.raw`^${margin}name\b|(?:=|default) \{ name\b`, 'm').test(text);
  const isConstant = /^export const \w+(?::[^=]+)? = \{/m.test(text) && !/^export default\b/m.test(text);
  if (newest === undefined || hasFunctions || !(hasName || isConstant || /^export default\b/m.test(text)))
    return { exports: 'functions', hasName: false, isRunnable: false, argument };
  const isRunnable = isConstant && hasName && text.includes(`RunnableMigration<${argument.imported}>`);
  return { exports: isConstant ? 'constant' : 'default', hasName, isRunnable, argument };
}

function chooseArgument(text: string): Argument {
  if (/\bcontext(?:\.|: \{\s*(?:\w+,\s*)*)queryInterface\b/.test(text)) return ARGUMENTS.inContext;
  const name = /\bcontext: ([a-z]\w*)/.exec(text)?.[1] ?? 'context';
  const isConnection = new RegExp(String.raw`<Sequelize>|(?<![.\w])${name}\.(?:getQueryInterface|query)\(`).test(text);
  return isConnection ? ARGUMENTS.connection : ARGUMENTS.context;
}
