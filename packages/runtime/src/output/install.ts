// Sets the hooks on Node's own modules, once for the process. The manual's page on hooks lists them.
import * as http from 'http';
import * as https from 'https';
import { Socket } from 'net';
import { TLSSocket } from 'tls';
import { log } from '../telemetry/logger.js';
import { hookHttp2 } from './http2.js';
import { hookMethod } from './methods.js';
import { hookArrivals, hookBodies } from './responses.js';
import { output } from './state.js';
import { flush, hookStreams } from './streams.js';

const consequence = "a handler with the protection 'conditional' holds no write, and a crash can lose its event.";

/** Returns false, and logs that once, if output is not held in this process. */
export function installHooks(): boolean {
  if (output.isHooked !== null) return output.isHooked;
  output.isHooked = false;
  // The database rolls an open transaction back when its process ends.
  process.on('exit', () => output.holds.forEach((hold) => hold.onExit()));
  const setting = (process.env['OUTBOX_NODE_HOOKS'] ?? '').trim();
  if (/^off$/i.test(setting)) {
    log.warn(`OUTBOX_NODE_HOOKS is off, so ${consequence}`);
    return false;
  }
  if (!/^(?:on)?$/i.test(setting)) log.error(`OUTBOX_NODE_HOOKS is '${setting}', so they stay on. Use 'on' or 'off'.`);
  try {
    hookNode();
    output.isHooked = true;
  } catch (error) {
    log.warn(`output cannot be held in this process. So ${consequence}`, error);
  }
  return output.isHooked;
}

function hookNode(): void {
  const engine = ['bun', 'deno'].find((name) => name in process.versions);
  if (engine !== undefined) throw new Error(`This is ${engine}, whose 'fetch' and servers do not use Node's sockets.`);
  // A client of MySQL asks for TLS and starts it at once. The handshake bypasses the socket, and must not overtake.
  hookMethod(TLSSocket.prototype, '_wrapHandle', (tls, args, original) => {
    const socket = args[0] as Socket | null;
    // Newer versions of Node pass whether a write is under way, and then wait for it.
    if (socket && flush(socket) && args.length > 2) args[2] = socket.writableLength > 0;
    return original.apply(tls, args);
  });
  hookStreams(Socket.prototype);
  for (const { Server } of [http, https]) hookArrivals(Server.prototype, 'request');
  hookBodies(http.IncomingMessage.prototype);
  hookHttp2();
}
