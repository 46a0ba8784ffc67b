import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** A fresh checkout has no timings, so Vitest goes by file size, and a short file with a long test would end the run alone. */
const SLOWEST = [
  'services/shop',
  'services/demo',
  'services/readme-sequence',
  'services/generated-code-compiles',
  'services/default-form',
  'services/example-apps',
  'services/wizard',
  'services/scope-of-every-orm',
  'services/service',
  'services/relay-broker-down',
  'services/relay-crash',
  'services/publisher-kafka',
  'services/oracle',
  'services/oracle-concurrent',
  'services/oracle-php',
  'services/faults',
  'services/release-node',
  'services/release-stored',
  'codemods/codemods',
  'cli/gates',
  'scan/fixtures',
  'pack/pack',
  'oracle/oracle',
  'scan/mutations',
  'wizard/no-terminal',
];

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const at = SLOWEST.findIndex((name) => moduleId.endsWith(`/test/${name}.test.ts`));
      return at < 0 ? SLOWEST.length : at;
    };
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
