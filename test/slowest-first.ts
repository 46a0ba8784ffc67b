import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { sharesWorker } from './suites.js';

/** A fresh checkout has no timings, so Vitest goes by file size, and a short file with a long test would end the run alone. */
const SLOWEST = [
  // These start git some thousand times, which costs a worker more once it has grown.
  'cli/pull-requests',
  'cli/proofs',
  'ecosystem/ecosystem',
  'services/cli/wizard',
  'services/prove/prove',
  'services/prove/stubs',
  'services/prove/factories',
  'services/crash/sql-stacks',
  'services/crash/other-stacks',
  'services/symfony/crash',
  'services/outbox-code/compiles',
  'services/oracle/php',
  'services/oracle/surrounded',
  'services/oracle/newest-libraries',
  'pack/pack',
  'scan/robustness',
  'services/brokers/publisher-kafka',
  'services/output/bystanders',
  'services/scope/joined',
  'services/relay/broker-down',
  'services/scope/every-orm',
  'services/relay/crash',
  'services/scope/default-scope',
  'services/relay/beside-app',
  'services/relay/leader-servers',
  'services/store/every-orm',
  'services/brokers/publisher-aws',
  'services/cli/html-report',
  'services/recovery/recovery',
  'services/relay/poison',
  'scan/fixtures',
  'scan/mutations',
];

const isNamed = (name: string, { moduleId }: TestSpecification): boolean => moduleId.endsWith(`/test/${name}.test.ts`);

/** A file that needs a process of its own ends a shared one, so those files come last, except for the longest. */
function stageOf(file: TestSpecification): number {
  if (['services/cli/demo', 'long/demo', 'long/broker-outage'].some((name) => isNamed(name, file))) return 0;
  return sharesWorker(file.moduleId) ? 1 : 2;
}

function rankOf(file: TestSpecification): number {
  const at = SLOWEST.findIndex((name) => isNamed(name, file));
  return at < 0 ? SLOWEST.length : at;
}

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => stageOf(a) - stageOf(b) || rankOf(a) - rankOf(b));
  }
}
