import { oncePerObject } from '../core/memo.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

const marker = /\/outbox(?:-scope)?\/service-scope\.[jt]s$/;

/** Returns the generated folders of shared libraries, which forward to the outbox of the calling service. */
export const libraryOutboxes = oncePerObject((workspace: Workspace): readonly string[] => {
  const files = [...workspace.files(), ...(workspace.surroundings?.files() ?? [])];
  return [...new Set(files.filter((file) => marker.test(file)).map((file) => joinPath(file, '..')))];
});
