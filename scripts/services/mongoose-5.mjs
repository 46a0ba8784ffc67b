// Mongoose 5 with version 3 of MongoDB's driver. It is installed apart, since its typings clash with the later ones.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { run } from './system.mjs';
import { keptTool } from './tools.mjs';

const version = '5.13.23';

/** Answers the folder of its packages. */
export async function findMongoose5() {
  return { url: path.join(await keptTool(`mongoose-${version}`, install), 'node_modules'), stop: async () => {} };
}

async function install(folder) {
  writeFileSync(path.join(folder, 'package.json'), '{ "private": true }\n');
  await run('npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', `mongoose@${version}`, '@types/node@20'], { cwd: folder });
}
