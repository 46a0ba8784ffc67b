// What the moves of a copied runtime have in common, on Node and on Symfony.
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { isAsRecorded } from '../../editing/same-code.js';
import type { GeneratedCode } from '../../workspace/generated.js';

export interface CopyMove {
  readonly service: ServiceConfig;
  /** The folder of the copy. */
  readonly folder: string;
  readonly generated: GeneratedCode;
  /** Whether edits of the copy may be lost. */
  readonly overwrite: boolean;
}

/** Says what becomes of the edits in a file that the move deletes. `text` is null if it is gone already. */
export function findEdit(
  file: string,
  text: string | null,
  recorded: string | undefined,
  overwrite: boolean,
): Reason[] {
  if (text === null || isAsRecorded(file, recorded ?? '', text)) return [];
  if (overwrite) return [{ code: 'runtime-overwritten', message: `'${file}' has edits, which this update discards.` }];
  const message = `'${file}' has been edited, and an update deletes the copy of the runtime. Move what you need of the edit to another file, then run 'outboxify update --overwrite --write'.`;
  return [{ code: 'runtime-edited', message }];
}

export function notMovable(message: string): Reason {
  return { code: 'not-movable', message };
}
