import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { runPhpunit } from '../../symfony/phpunit.js';
import { fixtures, Shop, shopFiles } from '../../symfony/rewrites.js';
import { installVendor } from '../../symfony/vendor.js';
import { service } from '../service.js';

const [php] = await Promise.all([service('php'), loadPhpParser()]);

const testOf = (name: string): string => readFileSync(`${fixtures}/tests/${name}.php`, 'utf8');

describe.skipIf(!php.available)("a Symfony project's own tests", () => {
  it('pass at every stage and after each undo, however they build the handler', async () => {
    const handlers = [
      'TwoHandlers.run',
      'ClassicConstructor.run',
      'NoConstructor.run',
      'Base.run',
      'ThroughPort.run',
      'TwoHandlers.place',
    ];
    const files = shopFiles([...handlers.map((name) => name.replace(/\..*/, '')), 'OwnConstructor']);
    const open = 'src/Service/TwoHandlers.php';
    const shop = new Shop({
      ...files,
      [open]: files[open]?.replace('final ', '') ?? '',
      'tests/HandBuiltTest.php': testOf('HandBuiltTest'),
    });
    installVendor(shop.folder);
    const original = shop.files();
    // Each version of PHPUnit counts the expectations of a mock in its own way.
    const summary = await runPhpunit(php.url, shop.folder);
    expect(summary).toMatch(/^OK \(6 tests, \d+ assertions\)$/);
    const expectGreen = async (): Promise<void> => expect(await runPhpunit(php.url, shop.folder)).toBe(summary);

    for (const name of handlers) expect((await shop.rewrite(name, 'dual-publish')).reasons).toEqual([]);
    expect((await shop.rewrite('PublishingConsumer.__invoke', 'inbox')).reasons).toEqual([]);
    await expectGreen();
    expect((await shop.rewrite('ThroughPort.run', 'outbox-only')).reasons).toEqual([]);
    await expectGreen();

    await shop.undo('ThroughPort.run', 'outbox-only');
    // The oldest first: the second handler of its class still needs the outbox.
    for (const name of handlers) {
      await shop.undo(name, 'dual-publish');
      await expectGreen();
    }
    await shop.undo('PublishingConsumer.__invoke', 'inbox');
    expect(shop.files()).toEqual(original);
  });

  it('still see the dispatch in the explicit form, and lose their double with the undo', async () => {
    const usesDouble = { 'tests/doubles.php': '<?php return new Outboxify\\Bundle\\Testing\\InMemoryOutbox();' };
    const [shop, file] = [new Shop({ ...shopFiles(['Direct']), ...usesDouble }), 'tests/ExplicitTest.php'];
    installVendor(shop.folder);
    expect((await shop.rewrite('Direct.run', 'dual-publish', { form: 'explicit' })).reasons).toEqual([]);
    shop.write([{ file, before: null, after: testOf('ExplicitTest') }]);

    expect(await runPhpunit(php.url, shop.folder)).toBe('OK (1 test, 1 assertion)');

    await shop.undo('Direct.run', 'dual-publish');
    expect(shop.files().get(file)).not.toContain('InMemoryOutbox');
  });
});
