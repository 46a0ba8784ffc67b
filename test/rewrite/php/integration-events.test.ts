import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { Shop, shopFiles } from '../../symfony/rewrites.js';

await loadPhpParser();

const files = shopFiles(['Direct', 'ThroughPort']);
const wishes = { integrationEvent: true };
const shopWith = (file: string, from: string, to: string): Shop =>
  new Shop({ ...files, [file]: files[file]?.replace(from, () => to) ?? '' });

describe('an integration event', () => {
  it.each([
    ['public ?\\App\\Entity\\Order $order = null;', 'is an entity'],
    ['public array $lines = [];', 'may hold anything'],
    ['public ?OrderEvent $cause = null;', 'one of several classes'],
    ['public int $later;', 'uninitialized'],
  ])('is refused for a message with %s', async (property, why) => {
    const shop = shopWith('src/Message/OrderPlaced.php', 'public function', `${property} public function`);

    expect((await shop.rewrite('Direct.run', 'dual-publish', wishes)).reasons[0]?.message).toContain(why);
  });

  it('is refused for a port, which has its own format', async () => {
    expect((await new Shop(files).rewrite('ThroughPort.run', 'dual-publish', wishes)).reasons).toMatchObject([
      { code: 'no-codemod' },
    ]);
  });

  it('is asked about where a listener of the worker looks for the old class', async () => {
    const listener =
      '<?php function onFailed(WorkerMessageFailedEvent $e) { return $e->getEnvelope()->getMessage() instanceof OrderEvent; }';
    const shop = new Shop({ ...files, 'src/failures.php': listener });

    expect((await shop.rewrite('Direct.run', 'dual-publish', wishes)).questions).toMatchObject([
      { id: 'integration-event:App-Message-OrderPlaced' },
    ]);
  });

  it('is added by one release, and sent by the next', async () => {
    const shop = new Shop(files);
    const readSwitch = (): string | undefined =>
      /isPublished[^;]*return (\w+)/.exec(shop.files().get('src/Outbox/Routes/OrderPlacedMapping.php') ?? '')?.[1];

    expect((await shop.rewrite('Direct.run', 'dual-publish', wishes)).followUps.join()).toContain('same command again');
    expect(readSwitch()).toBe('false');
    await shop.rewrite('Direct.run', 'dual-publish', wishes);
    expect(readSwitch()).toBe('true');
    await shop.undo('Direct.run', 'dual-publish');
    expect(readSwitch()).toBe('false');
  });

  it('is switched on again after an undo, and a move is undone with its inbox', async () => {
    const shop = new Shop(files);
    await shop.rewrite('Direct.run', 'dual-publish', wishes);
    const mapping = shop
      .files()
      .get('src/Outbox/Routes/OrderPlacedMapping.php')
      ?.replace('return false', 'return true');
    expect((await shop.rewrite('PublishingConsumer.__invoke', 'inbox')).reasons).toEqual([]);
    expect(shop.read('PublishingConsumer')).toContain('(OrderPlacedIntegrationEvent $event)');

    await shop.undo('PublishingConsumer.__invoke', 'inbox');
    await shop.undo('Direct.run', 'dual-publish');
    expect(Object.fromEntries(shop.files())).toMatchObject(files);
    await shop.rewrite('Direct.run', 'dual-publish', wishes);
    expect(shop.files().get('src/Outbox/Routes/OrderPlacedMapping.php')).toBe(mapping);
  });
});
