import { startRecovery } from './dispatch/recovery/start.js';

// Sends the events that were stored but never sent, as after a crash.
// OUTBOX_RECOVERY=off turns that off. A cron job can call recoverOnce().
// `outboxify relay` sets the options: where a relay runs, and what it repeats.
export const recoverOnce = startRecovery({ relay: 'none' });
