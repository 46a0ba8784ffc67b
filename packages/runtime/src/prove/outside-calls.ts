// Detects a handler's HTTP requests and child processes, for the trace that `outboxify prove` reads.

import { maskIds } from './trace-text.js';

type Listener = (message: { readonly request?: Readonly<Record<string, unknown>> }) => void;
type Channels = Record<'subscribe' | 'unsubscribe', (name: string, listener: Listener) => void>;

export const childProcess = 'a child process';

/** What a message of each diagnostics channel is called if it has no request. */
const kinds = {
  'undici:request:create': 'an HTTP request',
  'http.client.request.start': 'an HTTP request',
  'http2.client.stream.created': 'an HTTP/2 request',
  child_process: childProcess,
};

/**
 * Reports HTTP requests and child processes, each in its caller's context. Returns a function that stops watching.
 * Returns null before Node 20.16, because importing the module would fail on the oldest supported versions.
 */
export function watchOutsideCalls(onCall: (text: string) => void): (() => void) | null {
  const host = process as unknown as { getBuiltinModule?(name: string): Channels };
  const channels = host.getBuiltinModule?.('diagnostics_channel');
  if (channels === undefined) return null;
  const stops = Object.entries(kinds).map(([name, kind]) => {
    const listener: Listener = ({ request }) => onCall(request === undefined ? kind : describeRequest(request));
    channels.subscribe(name, listener);
    return (): void => channels.unsubscribe(name, listener);
  });
  return () => stops.forEach((stop) => stop());
}

/** A path holds data, and a test server has a new port in each run. */
function describeRequest({ method, origin, host }: Readonly<Record<string, unknown>>): string {
  const name = String(origin ?? host).replace(/^\w+:\/\/|(?::\d+)?\/?$/g, '');
  return `${String(method)} ${/^[\d.]+$/.test(name) ? name : maskIds(name)}`;
}
