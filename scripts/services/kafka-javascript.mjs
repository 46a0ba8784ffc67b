// Finds or builds Confluent's client of Kafka, of which test/tools has only the types: where its binary can't be fetched, it takes minutes to build.
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { canInstallPackages, installPackages, run } from './system.mjs';
import { keptTool } from './tools.mjs';

const name = '@confluentinc/kafka-javascript';
const version = '1.11.1';
const modules = fileURLToPath(new URL('../../node_modules', import.meta.url));

/** Answers the folder of the package, which can be imported then. */
export async function findKafkaJavascript() {
  const place = path.join(modules, name);
  if (!(await loads(place))) {
    const tool = await keptTool(`kafka-javascript-${version}-${process.platform}-${process.arch}-${process.versions.modules}`, build);
    mkdirSync(path.dirname(place), { recursive: true });
    rmSync(place, { force: true });
    symlinkSync(path.join(tool, 'node_modules', name), place);
  }
  return { url: place, stop: async () => {} };
}

function loads(folder) {
  return run(process.execPath, ['--require', folder, '--eval', '']).then(() => true, () => false);
}

/** With the system's libraries: those that it would build by itself are fetched from elsewhere. */
async function build(folder) {
  if (canInstallPackages()) await installPackages('g++', 'make', 'python3', 'zlib1g-dev', 'libssl-dev', 'libzstd-dev', 'libcurl4-openssl-dev', 'libsasl2-dev', 'liblz4-dev');
  writeFileSync(path.join(folder, 'package.json'), '{ "private": true }\n');
  await run('npm', ['install', '--no-audit', '--no-fund', `${name}@${version}`], { cwd: folder, env: { ...process.env, CKJS_LINKING: 'dynamic' } });
}
