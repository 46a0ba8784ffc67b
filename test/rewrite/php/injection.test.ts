import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { ownOutbox, Shop, shopFiles } from '../../symfony/rewrites.js';

await loadPhpParser();

const files: Record<string, string> = { ...shopFiles(['Direct']), ...ownOutbox };

describe('a test that a rewrite would break', () => {
  it.each([
    { code: '$this->createPartialMock(Direct::class, [])', wishes: {} },
    { code: '$class = Direct::class; new $class($em, $bus)', wishes: {} },
    { code: '$class = Direct::class; new $class($em, $bus)', wishes: { form: 'explicit' as const } },
  ])('is asked about: $code', async ({ code, wishes }) => {
    const shop = new Shop({
      ...shopFiles(['Direct']),
      'tests/DirectTest.php': `<?php\nuse App\\Service\\Direct;\n${code};\n`,
    });

    const { questions } = await shop.rewrite('Direct.run', 'dual-publish', wishes);

    expect(questions).toMatchObject([{ id: 'tests:src/Service/Direct.php:Direct.run' }]);
  });
});

describe('the bus that outbox-only leaves unused', () => {
  const configured = (text: string): string => `services:\n  App\\Service\\Direct:\n    autowire: true\n${text}`;
  const toOutboxOnly = async (shop: Shop, name = 'Direct.run'): Promise<string> => {
    await shop.rewrite(name, 'dual-publish', { form: 'explicit' });
    return (await shop.rewrite(name, 'outbox-only')).followUps.join('\n');
  };

  it('goes from the configuration of every environment, and comes back with the undo', async () => {
    const forms = [
      ['config/services_dev.yaml', "    arguments:\n      $bus: '@event.bus'\n", ''],
      [
        'config/services_test.yaml',
        "    arguments:\n      - '@em'\n      - '@event.bus'\n",
        "    arguments:\n      - '@em'\n",
      ],
      [
        'config/services_demo.yaml',
        "    arguments: { $em: '@em', $bus: '@event.bus' }\n",
        "    arguments: { $em: '@em' }\n",
      ],
    ] as const;
    const shop = new Shop({ ...files, ...Object.fromEntries(forms.map(([file, text]) => [file, configured(text)])) });

    await toOutboxOnly(shop);
    for (const [file, , text] of forms) expect(shop.files().get(file)).toBe(configured(text));
    await shop.undo('Direct.run', 'outbox-only');
    for (const [file, text] of forms) expect(shop.files().get(file)).toBe(configured(text));
  });

  it('stays where a binding would be left without a taker', async () => {
    const shop = new Shop({
      ...files,
      'config/services_dev.yaml': "services:\n  _defaults:\n    bind:\n      $bus: '@event.bus'\n",
    });

    expect(await toOutboxOnly(shop)).toContain("It stays, because 'config/services_dev.yaml'");
    expect(shop.read('Direct')).toContain('MessageBusInterface $bus');
  });

  it('goes with its last user, which then has to be undone first', async () => {
    const file = 'src/Service/Direct.php';
    const twice = files[file]?.replace(
      / {4}public function run[^]*\n {4}\}\n/,
      (run) => `${run}\n${run.replace('run', 'again')}`,
    );
    const shop = new Shop({ ...files, [file]: twice ?? '' });

    await toOutboxOnly(shop);
    expect(shop.read('Direct')).toContain('MessageBusInterface $bus');
    await toOutboxOnly(shop, 'Direct.again');
    await expect(shop.undo('Direct.run', 'outbox-only')).rejects.toThrow("the class no longer has '$bus'");
  });
});
