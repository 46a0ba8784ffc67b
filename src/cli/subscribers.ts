import path from 'node:path';
import type { Subscriber } from '../core/finding.js';
import { oncePerObject } from '../core/memo.js';
import { printable } from '../report/text.js';
import { readSubscriberFile } from '../workspace/subscriber-files.js';
import type { CommandContext } from './context.js';

/** Returns the subscribers of other repositories, from the files in the configuration and those of `--subscribers`. */
export const externalSubscribers = oncePerObject((context: CommandContext): readonly Subscriber[] => {
  const { cwd, config, subscriberFiles = [], out } = context;
  const named = [...subscriberFiles, ...(config.subscribers ?? [])];
  const files = new Map(named.map((file) => [path.resolve(cwd, file), file]));
  return [...files.values()].flatMap((file) => {
    const subscribers = readSubscriberFile(cwd, file);
    if (subscribers.length === 0) out.note(`Warning: '${printable(file)}' lists no subscribers.`);
    return subscribers;
  });
});

/** For commands without a gate, which must also work where the scan files are missing. */
export function withoutSubscriberFiles(context: CommandContext): CommandContext {
  return { ...context, config: { ...context.config, subscribers: [] }, subscriberFiles: [] };
}
