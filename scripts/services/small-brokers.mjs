// Servers that only the test of repeated calls needs, each on a free loopback port.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fromCondaForge } from './conda-forge.mjs';
import { startProgram } from './program.mjs';
import { findExecutable, freePort, run } from './system.mjs';
import { keptTool } from './tools.mjs';

const host = '127.0.0.1';

/** Null without micromamba. */
export async function startTemporal() {
  const folder = await fromCondaForge('temporal', 'temporalio-cli');
  if (folder === null) return null;
  const program = ['env', 'TEMPORAL_VERSION_CHECK_DISABLED=1', path.join(folder, 'bin/temporal')];
  return start('Temporal', (port) => [...program, 'server', 'start-dev', '--headless', '--ip', host, '--port', port]);
}

/** Null without Go. */
export async function startNsq() {
  const program = await buildWithGo(
    'github.com/nsqio/nsq/apps/nsqd',
    'v1.3.0',
    'github.com/judwhite/go-svc => github.com/mreiferson/go-svc v1.2.2-0.20210815184239-7a96e00010f6',
  );
  return (
    program && start('NSQ', (port) => [program, '--tcp-address', `${host}:${port}`, '--http-address', `${host}:0`])
  );
}

/** Null without Go. */
export async function startNatsStreaming() {
  const program = await buildWithGo('github.com/nats-io/nats-streaming-server', 'v0.25.6');
  return program && start('NATS Streaming', (port) => [program, '--addr', host, '--port', port]);
}

/** Microsoft's emulator of Storage Queues, with the account `test` and the key `dGVzdA==`. `main` is its script. */
export function startAzurite(main) {
  const flags = ['--disableTelemetry', '--skipApiVersionCheck', '--queueHost', host];
  return start('Azurite', (port) => [
    'env',
    'AZURITE_ACCOUNTS=test:dGVzdA==',
    process.execPath,
    main,
    ...flags,
    '--queuePort',
    port,
  ]);
}

/** `replacement` repeats a `replace` line of the program's own go.mod, which Go ignores in a dependency. */
async function buildWithGo(source, version, replacement) {
  const go = findExecutable('go');
  if (go === null) return null;
  const name = path.posix.basename(source);
  const folder = await keptTool(`${name}-${version}`, async (cwd) => {
    const module = source.split('/').slice(0, 3).join('/');
    writeFileSync(
      path.join(cwd, 'go.mod'),
      `module tool\ngo 1.21\nrequire ${module} ${version}\n${replacement ? `replace ${replacement}\n` : ''}`,
    );
    await run(go, ['build', '-mod=mod', '-o', name, source], { cwd });
  });
  return path.join(folder, name);
}

async function start(name, commandOn) {
  const port = await freePort();
  const home = mkdtempSync(path.join(tmpdir(), 'outboxify-broker-'));
  const ready = async () => {
    const socket = connect(port, host);
    await once(socket, 'connect');
    socket.destroy();
  };
  const { url, kill } = await startProgram({
    name,
    url: `tcp://${host}:${port}`,
    home,
    command: commandOn(String(port)),
    ready,
  });
  return { url, remove: () => kill().then(() => rmSync(home, { recursive: true, force: true })) };
}
