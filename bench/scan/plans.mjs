// What the plans of `scan --format json` add to the scan, in one process. Without a cache, they run on one thread.
import { measure, scan } from './measure.mjs';

/** A module that prints the CPU time that its process had used when the scan ended, in microseconds. */
const scanned = `data:text/javascript,process.on('exit',()=>{for(const{detail:u}of performance.getEntriesByName('scanned'))process.stderr.write('scanned '+(u.user+u.system)+'\\n')})`;

/** Returns a line with the figures of one run. */
export function measurePlans(folder) {
  const command = [...scan.toSpliced(1, 0, '--import', scanned), '--format', 'json', '--no-cache'];
  const { cpu, megabytes, stdout, stderr } = measure(command, folder);
  const scanCpu = Number(/^scanned (\d+)$/m.exec(stderr)[1]) / 1e6;
  const { findings } = JSON.parse(stdout);
  return `${findings.length} findings; CPU s: scan ${scanCpu.toFixed(1)}, with plans ${cpu.toFixed(1)}, ratio ${(cpu / scanCpu).toFixed(2)}; peak ${megabytes} MB`;
}
