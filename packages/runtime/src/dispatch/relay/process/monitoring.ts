import { createServer } from 'http';
import type { Server } from 'http';
import type { RelayMetrics } from '../../../telemetry/relay-metrics.js';
import type { Relay } from '../relay.js';

/** Serves `/metrics` for Prometheus, and `/healthz`, which returns 503 if the relay's loop has stalled. */
export function serveMonitoring(port: number, relay: Relay, metrics: RelayMetrics): Server | null {
  if (port === 0) return null;
  const server = createServer((request, response) => {
    const path = (request.url ?? '/').split('?')[0];
    if (path === '/metrics') {
      Promise.resolve(metrics.text()).then(
        (text) => response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text),
        (error: unknown) => response.writeHead(500, { 'content-type': 'text/plain' }).end(`${String(error)}\n`),
      );
    } else if (path === '/healthz') {
      response
        .writeHead(relay.isAlive() ? 200 : 503, { 'content-type': 'text/plain' })
        .end(relay.isAlive() ? 'ok\n' : 'stalled\n');
    } else {
      response.writeHead(404, { 'content-type': 'text/plain' }).end('not found\n');
    }
  });
  return server.listen(port);
}
