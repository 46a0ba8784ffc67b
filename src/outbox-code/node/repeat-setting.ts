// The option `repeat` of `startRecovery`, which lists the events that the relay sends a second time.
import type { ServiceConfig } from '../../core/config.js';
import { ToolError } from '../../core/errors.js';
import { ts } from '../../core/typescript.js';
import { findIn } from '../../editing/ast.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { entryFile } from './entry.js';
import { findRecoveryFile } from './recovery.js';

/** Returns null if the option is missing, or is not a list of strings. Any event may then be repeated. */
export function readRepeatSetting(workspace: Workspace, service: ServiceConfig): readonly string[] | null {
  const property = findOptions(workspace.read(locate(workspace, service)) ?? '').find(isRepeat);
  if (property === undefined || !ts.isPropertyAssignment(property)) return null;
  if (!ts.isArrayLiteralExpression(property.initializer)) return null;
  const entries = [...property.initializer.elements];
  return entries.every(ts.isStringLiteralLike) ? entries.map(({ text }) => text) : null;
}

export function planRepeatSetting(
  workspace: Workspace,
  service: ServiceConfig,
  entries: readonly string[],
): readonly Change[] {
  if (JSON.stringify(readRepeatSetting(workspace, service)) === JSON.stringify(entries)) return [];
  const file = locate(workspace, service);
  const before = workspace.read(file) ?? '';
  const options = findOptions(before);
  const last = options.at(-1);
  if (last === undefined)
    throw new ToolError(`'${file}' does not pass its options to startRecovery as an object literal.`, {
      code: 'file-exists',
      hint: "Write the call as startRecovery({ relay: 'none' }), and run this again.",
      file,
    });
  const hasDoubleQuotes = /\brelay:\s*"/.test(before);
  const quote = (entry: string): string =>
    hasDoubleQuotes || /['\\\n\r]/.test(entry) ? JSON.stringify(entry) : `'${entry}'`;
  const setting = `repeat: [${entries.map(quote).join(', ')}]`;
  const present = options.find(isRepeat);
  const after =
    present === undefined
      ? `${before.slice(0, last.end)}, ${setting}${before.slice(last.end)}`
      : before.slice(0, present.getStart()) + setting + before.slice(present.end);
  return [{ file, before, after }];
}

function locate(workspace: Workspace, service: ServiceConfig): string {
  return findRecoveryFile(workspace, service) ?? entryFile(workspace, service);
}

function findOptions(text: string): readonly ts.ObjectLiteralElementLike[] {
  const source = ts.createSourceFile('recovery.ts', text, ts.ScriptTarget.Latest, true);
  const hasRelay = (node: ts.Node): boolean =>
    ts.isObjectLiteralExpression(node) && node.properties.some(({ name }) => name?.getText() === 'relay');
  const options = findIn(source, hasRelay);
  return options !== undefined && ts.isObjectLiteralExpression(options) ? options.properties : [];
}

function isRepeat({ name }: ts.ObjectLiteralElementLike): boolean {
  return name?.getText() === 'repeat';
}
