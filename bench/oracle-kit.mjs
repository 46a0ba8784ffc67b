// What the oracle's campaigns have in common.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

export function refuse(message) {
  console.error(message);
  process.exit(2);
}

/** The keeper stops its servers when this process ends. */
export async function startKeeper() {
  const keeper = spawn(process.execPath, [fileURLToPath(new URL('../scripts/services.mjs', import.meta.url)), 'keep'], { detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
  const address = String(await once(keeper.stdout, 'data')).trim();
  return async (name) => {
    const { url, error } = await (await fetch(`${address}/${name}`, { method: 'POST' })).json();
    return url ?? refuse(error);
  };
}

/** Counts equal names, the most frequent first: `a 3, b 1`. */
export const tally = (names) => [...new Set(names)].map((name) => [name, names.filter((each) => each === name).length]).sort((a, b) => b[1] - a[1]).map((each) => each.join(' ')).join(', ');
