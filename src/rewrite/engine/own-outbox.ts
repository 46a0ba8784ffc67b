/** Refuses a handler that has an outbox already, and publishes directly only where a setting turns that off. */
import type { Finding } from '../../core/finding.js';
import { refuse } from './refusal.js';

export function guardOwnOutbox({ handler, publish, stage, bypassesOwnOutbox }: Finding): void {
  if (bypassesOwnOutbox !== true || stage !== 'legacy') return;
  refuse(
    'own-outbox',
    `'${handler.name}' already stores its event in an outbox of your own. The direct publish (${publish.file}:${publish.line}) runs only where a setting turns that outbox off, as in tests. Leave the handler as it is, and keep the outbox on in production.`,
  );
}
