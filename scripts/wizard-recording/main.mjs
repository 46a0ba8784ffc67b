// Regenerates docs/wizard.svg by running the wizard on a copy of the tickets example. Run `npm run wizard-recording`.
// It needs git, and `script` of util-linux for a terminal.
import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { start, stopChildrenAtEnd, until } from '../demo/children.mjs';
import { clear, makeDirectory } from '../demo/stage.mjs';
import { requireKept } from '../services/npm-packages.mjs';
import { animate, drawScreen } from './svg.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const size = { cols: 110, rows: 28 };
const answers = [
  ['What next?', 'Set up the project'],
  ['Set it up?', 'Commit to main'],
  ['What next?', 'Rewrite to dual-publish'],
  ['Keep this change?', 'Commit to main'],
];

const { Terminal } = (await requireKept('@xterm/headless@5.5.0'))('@xterm/headless');
const terminal = new Terminal({ ...size, allowProposedApi: true });
const buffer = terminal.buffer.active;
const frames = [];

const screenText = () =>
  Array.from({ length: size.rows }, (_, row) => buffer.getLine(buffer.baseY + row).translateToString(true)).join('\n');

function record(seconds, top = buffer.baseY) {
  frames.push({ lines: drawScreen(terminal, top), seconds });
}

/** Scrolls back to the finding and the handler's diff, which have left the screen by the time of their question. */
function recordDiff() {
  const lines = Array.from({ length: buffer.length }, (_, row) => buffer.getLine(row).translateToString());
  record(7, lines.findIndex((line) => line.includes('a crash here')) - 2);
}

function startWizard() {
  const cwd = path.join(makeDirectory(), 'tickets');
  stopChildrenAtEnd();
  cpSync(path.join(root, 'fixtures/apps/tickets'), cwd, { recursive: true });
  // With this checkout's remote, the wizard would offer a CI job.
  const withoutOrigin = { GIT_CONFIG_COUNT: '1', GIT_CONFIG_KEY_0: 'remote.origin.url', GIT_CONFIG_VALUE_0: '' };
  const env = {
    ...withoutOrigin,
    PATH: process.env.PATH,
    TERM: 'xterm',
    LANG: 'C.UTF-8',
    GIT_CONFIG_NOSYSTEM: '1',
    CLI: path.join(root, 'bin/outboxify.js'),
  };
  for (const args of [
    'init -b main',
    'config user.name Ada',
    'config user.email ada@example.org',
    'add --all',
    'commit -m start',
  ])
    execFileSync('git', args.split(' '), { cwd, env });
  const command = `stty cols ${size.cols} rows ${size.rows}; echo '$ outboxify'; exec node "$CLI"`;
  const wizard = start('wizard', 'script', ['-qec', command, '/dev/null'], { cwd, env, stdio: 'pipe' }).process;
  wizard.stdout.on('data', (bytes) => terminal.write(bytes));
  return wizard;
}

/** Sends a key, and waits until the wizard has redrawn the screen. */
async function press(wizard, key) {
  const before = screenText();
  wizard.stdin.write(key);
  await until('A key press', () => screenText() !== before);
  await sleep(300);
}

try {
  const wizard = startWizard();
  for (const [question, choice] of answers) {
    await until(question, () => screenText().split(`? ${question}`)[1]?.includes(choice), 600_000);
    if (question === 'Keep this change?') recordDiff();
    record(3);
    while (!screenText().includes(`❯ ${choice}`)) {
      await press(wizard, '\u001b[B');
      record(0.7);
    }
    await press(wizard, '\r');
  }
  await until('The last screen', () => wizard.exitCode === 0 || screenText().includes('❯ '));
  await sleep(300);
  record(4);
  writeFileSync(path.join(root, 'docs/wizard.svg'), animate(frames, size));
} catch (error) {
  console.error(`${error.message}. The wizard shows:\n${screenText()}`);
  process.exitCode = 1;
} finally {
  await clear();
}
