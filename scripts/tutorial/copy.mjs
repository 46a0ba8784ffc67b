// Makes the copy of the tickets example that docs/tutorial.md works on. Run `npm run tutorial <new folder>`.
import { appendFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const [folder] = process.argv.slice(2);
if (folder === undefined || existsSync(folder)) {
  const problem = folder === undefined ? 'The folder is missing' : `'${folder}' exists already`;
  console.error(`${problem}. Name a new one: npm run tutorial <new folder>`);
  process.exit(2);
}

cpSync(new URL('../../fixtures/apps/tickets', import.meta.url), folder, { recursive: true });

// The makers of Redis publish no server on npm. This package implements its commands and runs BullMQ's Lua scripts.
const manifestFile = path.join(folder, 'package.json');
const manifest = JSON.parse(readFileSync(manifestFile, 'utf8'));
manifest.devDependencies['js-redis-server'] = '0.3.0';
writeFileSync(manifestFile, `${JSON.stringify(manifest, null, 2)}\n`);

const lab = JSON.stringify(new URL('lab.mjs', import.meta.url).href);
writeFileSync(path.join(folder, 'lab'), `#!/usr/bin/env node\nprocess.chdir(__dirname);\nimport(${lab});\n`, { mode: 0o755 });
appendFileSync(path.join(folder, '.gitignore'), 'lab\nlab.env\n');
console.log(`Copied the tickets service to ${folder}.`);
