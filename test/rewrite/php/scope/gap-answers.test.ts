import { describe, expect, it } from 'vitest';
import type { Shop } from '../../../symfony/rewrites.js';
import { FLUSH, HTTP, open, outcomeOf, php, SEND } from '../../../symfony/rules.js';

const GAP = 'gap:src/Service/Subject.php:Subject.run';
const members = String.raw`
    private \Psr\Log\LoggerInterface $logger;
    private \Psr\Cache\CacheItemPoolInterface $cache;
    private \Acme\Paging\Pages $pages;
    private Board $board;
    private int $rate = 1;
    function refresh() { $this->rate = $this->http->request('GET', 'rate')->getStatusCode(); }
    function announce() { $this->bus->dispatch(new OrderPaid($this->rate)); }
    function callAndAnnounce() { ${HTTP} ${SEND} }`;
const files = {
  'src/Service/Board.php': php(`class Board {
    function __construct(private HttpClientInterface $http, private Connection $db) {}
    function show(Order $order) { $this->http->request('POST', 'show/'.$order->getId()); }
    function price(object $quote) { $quote->fee = $this->http->request('GET', 'fee')->getStatusCode(); }
    function audit() { $this->db->insert('log', []); ${HTTP} }
  }`),
};
const subject = (...lines: readonly string[]): Shop =>
  open({ name: '', outcome: '', members, files, body: [FLUSH, ...lines].join('\n        ') }, 'dual-publish');
const rewrite = (shop: Shop, answers = {}): ReturnType<Shop['rewrite']> =>
  shop.rewrite('Subject.run', 'dual-publish', { answers });
const SEND_QUOTE = '$this->bus->dispatch(new OrderPaid($quote->fee));';
const QUOTE = '$quote = new \\stdClass();';

describe("the answer 'publish-first'", () => {
  // prettier-ignore
  it.each([
    ['a call that reads the object', /^offered/, ['$this->board->show($order);', '$this->bus->dispatch(new OrderPaid($order));']],
    ['a try that only logs', /^offered/, [HTTP, `try { ${SEND} } catch (\\Throwable $e) { $this->logger->error('no'); }`]],
    ['a publisher in a branch', /^offered/, ['if ($rows) {', HTTP, '$this->announce();', '}']],
    ['a result', /'\$fee'/, [`$fee = ${HTTP}`, '$this->bus->dispatch(new OrderPaid($fee));']],
    ['a condition', /'\$ok'/, [`$ok = ${HTTP}`, `if ($ok) { ${SEND} }`]],
    ['a changed object', /'\$quote'/, [QUOTE, '$this->board->price($quote);', SEND_QUOTE]],
    ['an object for a library', /'\$quote'/, [QUOTE, '$this->pages->fill($quote);', SEND_QUOTE]],
    ['an alias', /'\$quote'/, [QUOTE, '$message = new OrderPaid($quote);', '$this->board->price($quote);', '$this->bus->dispatch($message);']],
    ['a property', /'\$this->rate'/, ['$this->refresh();', '$this->announce();']],
    ['a return', /can skip it/, [HTTP, 'if ($rows) { return; }', SEND]],
    ['more in the guard', /more than publish/, [HTTP, `if ($rows) { $this->rate = 2; ${SEND} }`]],
    ['a call in the publisher', /not separate statements/, ['$this->callAndAnnounce();']],
  ])('judges %s', async (_, outcome, lines) => {
    const { questions: [question] = [] } = await rewrite(subject(...lines));
    const isOffered = question?.choices.some(({ value }) => value === 'publish-first');
    expect(isOffered ? 'offered' : question?.notOffered?.at(-1)?.reason).toMatch(outcome);
  });

  it('moves publishes with their comments and guards, and can be undone', async () => {
    const shop = subject(
      '// Drop the list.',
      "$this->cache->deleteItem('orders');",
      '// Tell the others.',
      `${SEND} // first`,
      HTTP,
      'if ($rows) {',
      '    $this->bus->dispatch(new OrderPlaced(1));',
      '}',
    );
    const before = shop.read('Subject');
    const { questions: [question] = [] } = await rewrite(shop);
    expect(question?.lines?.map(({ text }) => text.trim()).slice(0, 2)).toEqual([FLUSH, '// Drop the list.']);
    expect(question?.choices.find(({ value }) => value === 'publish-first')?.text).toContain('stale cache');

    const answers = { [GAP]: 'publish-first' };
    expect(await rewrite(shop, answers)).toMatchObject({ reasons: [], protection: 'all-writes', answers });

    expect(shop.read('Subject')).toMatch(
      /flush.*\n\s*\/\/ Tell the others.\n.*OrderPaid.*first\n\s*if \(\$rows\) \{\n.*OrderPlaced.*\n[\s}),;]*\/\/ Drop the list.\n.*deleteItem.*\n.*charges/,
    );
    expect(outcomeOf(await rewrite(shop, answers))).toBe('already-there');
    expect((await shop.rewrite('Subject.run', 'outbox-only')).reasons).toEqual([]);
    await shop.undo('Subject.run', 'outbox-only');
    await shop.undo('Subject.run', 'dual-publish');
    expect(shop.read('Subject')).toBe(before);
  });
});

describe("the answer 'harmless'", () => {
  it('is kept for the method, and covers nothing else', async () => {
    const shop = subject('$this->board->show($order);', "$this->cache->getItem('a');", SEND);

    const { answers, protection } = await rewrite(shop, { [GAP]: 'harmless' });

    expect(protection).toBe('all-writes');
    expect(shop.read('Subject')).not.toMatch(/commitSoFar|'gap'/);
    expect(answers).toEqual({
      'gap:call:src/Service/Board.php:Board.show': 'harmless',
      'gap:Psr-Cache-CacheItemPoolInterface:getItem': 'harmless',
    });
    expect(outcomeOf(await rewrite(subject('$this->board->show($order);', SEND), answers))).toBe('');
    expect(outcomeOf(await rewrite(subject(HTTP, SEND), answers))).toBe('gap?');
  });

  it('hides no write', async () => {
    const { protection } = await rewrite(subject('$this->board->audit();', SEND), { [GAP]: 'harmless' });

    expect(protection).toBe('last-write');
  });
});
