import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { judge } from '../../src/prove/judge.js';
import { readTrace } from '../../src/prove/read-trace.js';
import { crashFile } from '../../src/prove/record.js';

/** Returns what `prove` says of a run of a rewritten program. `env` is the environment that its runtime sees. */
export async function prove(env, run) {
  const pass = async (scopes, isCrash = false) => {
    const folder = mkdtempSync(path.join(os.tmpdir(), 'outboxify-oracle-'));
    if (isCrash) writeFileSync(path.join(folder, crashFile), '[]');
    Object.assign(env, { OUTBOX_SCOPES: scopes, OUTBOX_TRACE: folder });
    try {
      await run();
      return readTrace(folder);
    } finally {
      Object.assign(env, { OUTBOX_SCOPES: '', OUTBOX_TRACE: '' });
      rmSync(folder, { recursive: true });
    }
  };
  const calls = { off: await pass('off'), on: await pass('on'), offAgain: null, crash: await pass('on', true) };
  return judge(calls, { cite: () => '', unrouted: [] });
}
