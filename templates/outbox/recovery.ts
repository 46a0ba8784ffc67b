import { startRecovery } from './dispatch/recovery/start.js';

// Sends the events that were stored but never sent, as after a crash.
// OUTBOX_RECOVERY=off turns that off. A cron job can call recoverOnce().
// The option says whether a relay, which sends every event, runs too.
export const recoverOnce = startRecovery({ relay: 'none' });
