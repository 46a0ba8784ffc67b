/** The task of a Symfony handler. */
import type { TaskPlanner } from '../engine/hand-task.js';
import { refuse } from '../engine/refusal.js';

export const phpTask: TaskPlanner = {
  outline: () => ({ between: [], steps: [], rules: [], blockers: [] }),
  draft: () => refuse('no-codemod', 'Write the explicit form by hand.'),
};
