// Sets the hooks of held output, once for the process. They stay, and do nothing while no write is held.
import { log } from '../telemetry/logger.js';
import { hookHttp2 } from './http2.js';
import { hookSockets } from './sockets.js';
import { output } from './state.js';
import { hookZlib } from './zlib.js';

/** Returns false, and logs that once, if output cannot be held in this process. */
export function installHooks(): boolean {
  if (output.isHooked !== null) return output.isHooked;
  try {
    process.on('exit', reportExit);
    const engine = ['bun', 'deno'].find((name) => name in process.versions);
    if (engine !== undefined)
      throw new Error(`This is ${engine}, whose 'fetch' and servers do not use Node's sockets.`);
    hookSockets();
    hookHttp2();
    hookZlib();
    output.isHooked = true;
  } catch (error) {
    output.isHooked = false;
    log.warn(
      'output cannot be held in this process. So each write commits at once, and a crash before its publish still loses the event. Run the service on Node to prevent that.',
      error,
    );
  }
  return output.isHooked;
}

/** The database rolls an open transaction back when its process ends. */
function reportExit(): void {
  output.holds.forEach((hold) => hold.onExit());
}
