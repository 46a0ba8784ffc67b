// Runs the commands of a parent process one after another, as the wizard does. A new process for each would double the time.
import { pathToFileURL } from 'node:url';

const bin = process.argv[2];
let count = 0;
let usedBefore = 0;

process.setMaxListeners(0);
process.on('disconnect', () => process.exit());
process.on('message', async (args) => {
  const output = { stdout: '', stderr: '' };
  for (const name of Object.keys(output))
    process[name].setMaxListeners(0).write = (text, done) => {
      output[name] += text;
      if (typeof done === 'function') done();
      return true;
    };
  process.argv = [process.execPath, bin, ...args];
  await import(`${pathToFileURL(bin)}?${(count += 1)}`);
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const used = (userCPUTime + systemCPUTime) / 1e6;
  process.send({
    ...output,
    code: process.exitCode ?? 0,
    cpu: used - usedBefore,
    megabytes: Math.round(maxRSS / 1024),
  });
  usedBefore = used;
});
