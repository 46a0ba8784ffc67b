import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { Shop, shopFiles } from '../../symfony/rewrites.js';

await loadPhpParser();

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
