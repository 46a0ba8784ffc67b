import type { Config } from '../core/config.js';
import type { Workspace } from '../workspace/workspace.js';

/** What the planning of generated code reads. */
export interface Project {
  readonly workspace: Workspace;
  readonly config: Config;
}
