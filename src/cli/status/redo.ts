import { invocation } from '../../core/invocation.js';
import type { Place } from '../../core/place.js';
import { printable } from '../../report/text.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';

/** A scope that is not quiet, and how it changes what its handler does. */
export interface Redo extends Place {
  readonly reason: string;
}

/** The rewrite's code is loaded only if some scope is not quiet. */
export async function findRewritesToRedo(input: RewriteInput): Promise<readonly Redo[]> {
  const { findings, safe } = input.analysis.result;
  const stored = [
    ...findings
      .filter(({ stage }) => stage !== 'legacy')
      .map(({ publish, protection }) => ({ file: publish.file, protection })),
    ...safe.filter(({ reason }) => reason === 'outbox-store'),
  ];
  if (stored.every(({ protection }) => protection !== undefined)) return [];
  const isPhp = ({ file }: Pick<Place, 'file'>): boolean => file.endsWith('.php');
  return [
    ...(stored.every(isPhp) ? [] : (await import('../../rewrite/typescript/redo.js')).findScopesToRedo(input)),
    ...(stored.some(isPhp) ? (await import('../../rewrite/php/redo.js')).findPhpRewritesToRedo(input) : []),
  ];
}

export function redoLines(all: readonly Redo[]): readonly string[] {
  if (all.length === 0) return [];
  return [
    '',
    `Redo these rewrites: run '${invocation} update --write', and then 'rewrite <handler>' with '--undo' and with '--to dual-publish'.`,
    ...all.map(({ file, line, reason }) => `  ${printable(`${file}:${line}: ${reason}.`)}`),
  ];
}
