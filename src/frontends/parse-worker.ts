import { parentPort, workerData } from 'node:worker_threads';
import type { Frontend } from '../ir/frontend.js';
import { toJson } from '../ir/readings.js';
import { LEFT, STARTED, type Language, type Parsed, type ParseJob } from './parse-pool.js';

async function loadFrontend(language: Language): Promise<Pick<Frontend, 'read'>> {
  if (language === 'typescript') return (await import('./typescript/index.js')).typescriptFrontend;
  await (await import('./php/parse.js')).loadPhpParser();
  return (await import('./php/index.js')).phpFrontend;
}

const frontend = await loadFrontend(workerData as Language);

// Works from the end of the list until it meets the main thread.
parentPort?.once('message', ({ sources, positions, results }: ParseJob) => {
  for (;;) {
    const index = Atomics.sub(positions, LEFT, 1) - 1;
    const source = sources[index];
    if (source === undefined || index < Atomics.load(positions, STARTED)) return;
    const json = toJson(frontend.read(source.file, source.text));
    if (json === null) continue;
    const bytes = new TextEncoder().encode(json);
    results.postMessage({ file: source.file, bytes } satisfies Parsed, [bytes.buffer]);
  }
});
