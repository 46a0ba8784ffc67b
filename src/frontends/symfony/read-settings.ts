import type { Workspace } from '../../workspace/workspace.js';
import type { SymfonySettings } from './settings.js';

/** Reads the configuration of the application whose composer.json is in `root`. Runs none of it. */
export function readSymfonySettings(_workspace: Workspace, root: string): SymfonySettings {
  throw new Error(`not written yet: ${root}`);
}
