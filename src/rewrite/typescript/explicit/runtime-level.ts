import { supports, type Feature } from '../../../outbox-code/api-level.js';
import { refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';

/** Refuses a patch that needs a newer runtime than the service has. `what` names the part of the patch. */
export function checkRuntimeLevel({ context }: Code, feature: Feature, what: string): void {
  const { workspace, service, advise } = context;
  if (!supports(workspace, service, feature))
    refuse('no-outbox', advise('update', `The code in '${service.outbox}' is too old for ${what}.`));
}
