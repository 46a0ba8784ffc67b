import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** A fresh checkout has no timings, so Vitest goes by file size, and a short file with a long test would end the run alone. */
const SLOWEST = [
  'services/scope-joined',
  'services/scope-of-every-orm',
  'services/service',
  'services/relay-broker-down',
  'services/relay-crash',
  'services/publisher-kafka',
  'services/oracle',
  'services/oracle-concurrent',
  'services/oracle-php',
  'services/faults',
  'services/release-stored',
  'services/default-form',
  'services/recovery',
  'services/relay-poison',
  'services/biome',
  // These start git some thousand times, which costs a worker more once it has grown.
  'cli/pull-requests',
  'cli/proofs',
  'codemods/codemods',
  'scan/fixtures',
  'pack/pack',
  'scan/robustness',
  'oracle/oracle',
  'oracle/shapes',
  'database/schema-check',
  'scan/mutations',
  'wizard/no-terminal',
  'templates/lint',
];

/**
 * These keep a core busy, while most other service tests wait for a server. Started together, they would compete at first and
 * leave the cores idle later, so they are spread over the run, the longest first.
 */
const BUSY = [
  'services/demo',
  'services/wizard',
  'services/generated-code-compiles',
  'services/readme-sequence',
  'services/tutorial',
  'services/prove-stubs',
  'services/release-node',
  'services/older-compilers',
  'services/example-apps',
];
/** The share of the other files that start before the last busy one. The rest fill the time until it ends. */
const SPREAD = 0.75;

const positionIn = (names: readonly string[], { moduleId }: TestSpecification): number =>
  names.findIndex((name) => moduleId.endsWith(`/test/${name}.test.ts`));

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = (file: TestSpecification): number => {
      const at = positionIn(SLOWEST, file);
      return at < 0 ? SLOWEST.length : at;
    };
    const sorted = await super.sort(files);
    const busy = BUSY.flatMap((name) => sorted.filter((file) => positionIn([name], file) === 0));
    const order = sorted.filter((file) => !busy.includes(file)).sort((a, b) => rank(a) - rank(b));
    const gap = (order.length * SPREAD) / Math.max(busy.length - 1, 1);
    for (const [at, file] of busy.entries()) order.splice(Math.floor(at * gap) + at, 0, file);
    return order;
  }
}
