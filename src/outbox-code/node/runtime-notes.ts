import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { readTemplate } from '../common/files.js';
import { usesPackage } from '../../workspace/runtime-package.js';

/** Follows the sentence on `joinPool` at set-up. */
export const hooksNotice =
  "It also hooks Node's sockets, to delay that handler's own output, and a query on the written table waits for its commit: see outboxify's docs/hooks.md.";

/** Follows the name `registerDatabase` at set-up. */
export const registrationNotice = 'which tells the outbox where its table is, and hooks no query.';

/** Returns the runtime's README, and the attributes that collapse its files in a review. */
export function renderRuntimeNotes({ runtime, orm }: ServiceConfig): NewFile[] {
  if (runtime === undefined || orm === null || usesPackage({ runtime })) return [];
  return [
    { file: joinPath(runtime, 'README.md'), content: readTemplate('outbox/README.md') },
    { file: joinPath(runtime, '.gitattributes'), content: readTemplate('outbox/gitattributes') },
  ];
}
