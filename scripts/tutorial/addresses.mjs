// The file with the addresses of the tutorial's servers. The reader's shell loads it too.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { parseEnv } from 'node:util';

export const addressFile = path.resolve('lab.env');

/** @param {Record<string, string>} variables */
export function writeAddresses(variables) {
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${value}\n`);
  writeFileSync(addressFile, lines.join(''), { mode: 0o600 });
}

/** @returns {Promise<Record<string, string> | null>} The variables, or null if the servers are not running. */
export async function readAddresses() {
  if (!existsSync(addressFile)) return null;
  const variables = parseEnv(readFileSync(addressFile, 'utf8'));
  return (await isListening(variables.REDIS_URL)) ? variables : null;
}

/** @param {string} url */
export function isListening(url) {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  return new Promise((resolve) => {
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}
