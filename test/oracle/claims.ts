// Reads what a rewrite states about each message, in terms of a program's statements.
import type { Protection } from '../../src/core/outcome.js';
import { weakestOf } from '../../src/core/protection.js';
import type { RewriteInput } from '../../src/rewrite/engine/context.js';
import type { Program } from './grammar.js';
import { folderOf } from './render.js';

export interface Claims {
  /** By the id of a publish. One that cannot be told from its finding has the handler's protection. */
  readonly protections: Readonly<Record<string, Protection | undefined>>;
  /** The ids of the writes that the note of `last-write` names. */
  readonly namedWrites: readonly string[];
}

export function readClaims(
  { workspace, analysis }: RewriteInput,
  program: Program,
  byFinding: Readonly<Record<string, Protection>>,
  notes: readonly string[],
): Claims {
  const protections = {};
  for (const { id, publish, handler } of analysis.result.findings) {
    if (!handler.file.startsWith(`${folderOf(program)}/`) || !(id in byFinding)) continue;
    const calls = [...publish.path, publish].map(({ span }) => workspace.read(span.file)?.slice(span.start, span.end));
    const number = /(?:step: 's|\bmessage)(\d+)/.exec(calls.join())?.[1];
    if (number !== undefined) protections[`s${number}`] = weakestOf([protections[`s${number}`], byFinding[id]]);
  }
  const note = notes.find((each) => each.startsWith('Protection: last-write')) ?? '';
  const namedWrites = [...note.matchAll(/\((src\/[^():]+):(\d+)\)/g)].flatMap(([, file, line]) => {
    const text = workspace.read(file)?.split('\n')[Number(line) - 1] ?? '';
    return /'(s\d+)/.exec(text)?.[1] ?? [];
  });
  return { protections, namedWrites };
}
