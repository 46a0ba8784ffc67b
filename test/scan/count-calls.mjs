// Scans each project of the JSON list on standard input, and prints how many calls of outboxify's functions each scan took.
// Unlike time, that does not depend on the machine. Counting turns V8's optimizer off, so it has a process of its own.
import { Session } from 'node:inspector/promises';
import { json } from 'node:stream/consumers';

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true });
const { analyse } = await import('../../dist/src/analysis/analyse.js');
const { defaultConfig } = await import('../../dist/src/workspace/config.js');
const { memoryWorkspace } = await import('../../dist/src/workspace/workspace.js');

const counts = [];
for (const files of await json(process.stdin)) {
  analyse(memoryWorkspace(files), defaultConfig);
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const functions = result.filter(({ url }) => url.includes('/dist/src/')).flatMap((script) => script.functions);
  counts.push(functions.reduce((sum, { ranges }) => sum + ranges[0].count, 0));
}
console.log(JSON.stringify(counts));
