import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { Shop, shopFiles } from './rewrites.js';

await loadPhpParser();

const explicit = { form: 'explicit' } as const;
const handler = 'src/Service/Direct.php';
const deduplicated = (text: string): string =>
  text.replace('new DelayStamp(1000)', String.raw`new \Symfony\Component\Messenger\Stamp\DeduplicateStamp('order')`);

function edit(shop: Shop, file: string, change: (text: string) => string): void {
  const before = shop.files().get(file) ?? '';
  shop.write([{ file, before, after: change(before) }]);
}

describe('the explicit form', () => {
  it('is refused for a message that the bus deduplicates', async () => {
    const shop = new Shop(shopFiles(['Direct']));
    edit(shop, handler, deduplicated);

    expect((await shop.rewrite('Direct.run', 'dual-publish', explicit)).reasons).toMatchObject([
      { code: 'publisher-does-more' },
    ]);
  });

  it('keeps its dispatch if that deduplicates', async () => {
    const shop = new Shop(shopFiles(['Direct']));
    await shop.rewrite('Direct.run', 'dual-publish', explicit);
    edit(shop, handler, deduplicated);

    expect((await shop.rewrite('Direct.run', 'outbox-only')).reasons).toMatchObject([{ code: 'publisher-does-more' }]);
  });

  it("passes no argument that an earlier release's store lacks", async () => {
    const shop = new Shop(shopFiles(['Direct']), undefined, 'split');
    edit(shop, 'src/Outbox/Runtime/Outbox.php', (text) => text.replace(', bool $alsoSends = false', ''));
    await shop.rewrite('Direct.run', 'dual-publish', explicit);

    expect(shop.read('Direct')).toContain('->store($message, [new DelayStamp(1000)]);');
  });
});
