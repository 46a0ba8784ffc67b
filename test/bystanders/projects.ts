import { execFile } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { temporaryProject } from '../project.js';
import { runOk } from '../command-line.js';
import { editFile } from '../files.js';
import { HANDLERS } from './scenes.js';

const DRIVERS = { postgresql: 'pg', mariadb: 'mysql2', mongodb: 'mongoose' } as const;

export type Engine = keyof typeof DRIVERS;

/** Returns the folders of the original service and of the rewritten one. Both then get the same later edit. */
export async function createProjects(engine: Engine): Promise<readonly [string, string]> {
  const folders = [copyService(engine), copyService(engine)] as const;
  const tool = engine === 'mongodb' ? '' : ` --tool sql --database ${engine}`;
  const rewrites = HANDLERS.map((name) => `rewrite ${name} --to dual-publish --write --answer gap=as-is`);
  for (const command of ['init', `migration outbox --form captured --write${tool}`, ...rewrites])
    await runTool(folders[1], command.split(' '));
  for (const folder of folders) {
    symlinkSync(path.resolve('node_modules'), path.join(folder, 'node_modules'), 'junction');
    cpSync('fixtures/bystanders/later-edits.js', path.join(folder, 'src/later-edits.js'));
    editFile(folder, 'src/orders.js', (text) =>
      text.replaceAll('await store.saveItem(id);', "$& if (edits.length > 0) await require('./later-edits')(edits);"),
    );
  }
  return folders;
}

function copyService(engine: Engine): string {
  const dependencies = Object.fromEntries(
    [DRIVERS[engine], 'amqplib', 'ioredis', 'p-limit', 'ws'].map((name) => [name, '*']),
  );
  const folder = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', private: true, main: 'src/main.js', dependencies }),
  });
  cpSync('fixtures/bystanders/src', path.join(folder, 'src'), { recursive: true });
  cpSync(`fixtures/bystanders/stores/${DRIVERS[engine]}.js`, path.join(folder, 'src/store.js'));
  return folder;
}

/** `OUTBOXIFY_TEST_TOOL` names the executable of another release. */
function runTool(cwd: string, args: readonly string[]): Promise<unknown> {
  const tool = process.env['OUTBOXIFY_TEST_TOOL'];
  return tool === undefined ? runOk(cwd, args) : promisify(execFile)(process.execPath, [tool, ...args], { cwd });
}
