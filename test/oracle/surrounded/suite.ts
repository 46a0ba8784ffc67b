// Declares a test for each scenario. Those of one stack share their service.
import { beforeAll, describe, it } from 'vitest';
import { installKept } from '../../../scripts/services/npm-packages.mjs';
import { service } from '../../services/service.js';
import { judge } from './judge.js';
import { prepareService } from './service.js';
import { play } from './world.js';

/** `checkKinds` gets, for each form, whether each scenario's handler has become `explicit`, a `scope` or `none`. */
export async function describeScenarios(title, scenarios, checkKinds) {
  const stacks = [...new Set(scenarios.map(({ stack }) => stack))];
  const names = ['postgres', 'mariadb-snapshot', 'mongodb', 'redis', 'newest-libraries', 'prisma'];
  const services = await Promise.all(names.map(service));
  const [postgresql, mariadb, mongodb, redis, newest, prisma] = services.map(({ url }) => url);

  describe.skipIf(services.some(({ available }) => !available))(title, () => {
    const versions = new Map(stacks.map((stack) => [stack, {}]));
    beforeAll(async () => {
      for (const stack of stacks) {
        const own = scenarios.filter((each) => each.stack === stack);
        const older = ['prisma', ...stack.packages].map((name) => `${name}@${stack.prismaVersion}`);
        const libraries = { newest, prisma: stack.prismaVersion ? await installKept(older) : prisma };
        for (const form of ['original', ...stack.forms])
          versions.get(stack)[form] = await prepareService(stack, own, form, libraries);
      }
    }, 1_800_000);

    it('gets the forms that were asked for', () => {
      const listKinds = (form) =>
        scenarios.flatMap((each) => versions.get(each.stack)[form]?.readPatch(each).kind ?? []);
      checkKinds({ explicit: listKinds('explicit'), captured: listKinds('captured') });
    });

    for (const scenario of scenarios) {
      const { seed, name, stack, shape } = scenario;
      it.concurrent(`is never worse off with seed ${seed} (${name}; ${stack.name}, ${shape})`, async ({ expect }) => {
        const run = (form) => play(scenario, versions.get(stack)[form], { postgresql, mariadb, mongodb, redis });
        const forms = stack.forms.filter((form) => !versions.get(stack)[form].isRejected(scenario));
        const [original, ...rewritten] = await Promise.all(['original', ...forms].map(run));
        expect(JSON.stringify(original.observed), original.log).not.toMatch(
          /hangs|ends with [^0]|failed: (?:Type|Reference)?Error|false/,
        );
        const faults = rewritten.flatMap((each, at) =>
          judge(scenario, original, each).map((fault) => `${forms[at]} (${each.patch.kind}): ${fault}`),
        );
        expect(faults, rewritten.map(({ log }) => log).join('')).toEqual([]);
      });
    }
  });
}
