import { describe, expect, it } from 'vitest';
import { analyse } from '../../../../src/analysis/analyse.js';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { findingsOfHandler, planRewrite } from '../../../../src/rewrite/planner.js';
import { defaultConfig } from '../../../../src/workspace/config.js';
import { memoryWorkspace } from '../../../../src/workspace/workspace.js';
import { outboxify } from '../../../cli/in-process.js';
import { skipRerun } from '../../../repetitions.js';
import { onMariadb } from '../../../symfony/accounts.js';
import type { Shop } from '../../../symfony/rewrites.js';
import { base, edited, FLUSH, HTTP, open, outcomeOf, php, SEND, type Rule } from '../../../symfony/rules.js';

const INSERT = "$this->db->insert('log', []);";
const PERSIST = '$this->em->persist(new Order());';
const OTHER = '$this->bus->dispatch(new OrderPlaced(1));';
const VALUES = String.raw`$criteria = \Doctrine\Common\Collections\Criteria::create()->where(\Doctrine\Common\Collections\Criteria::expr()->eq('a', 1));
    $criteria->andHaving(1); \Symfony\Component\Uid\Uuid::v4()->compare($order); (new \DateTime())->sub($rows[0])->diff($rows[1]); State::all();`;
const STATE = {
  'src/Service/State.php': php('enum State { case Paid; static function all() { return self::cases(); } }'),
};
const GAP = 'gap:src/Service/Subject.php:Subject.run';
const members = String.raw`
    private \Symfony\Component\Lock\LockFactory $locks;
    private \Symfony\Component\Mailer\MailerInterface $post;
    private \Psr\Log\LoggerInterface $logger;
    private \Symfony\Component\HttpFoundation\Request $request;
    private \Acme\Paging\Pages $pages;
    function each($hooks) { foreach ($hooks as $hook) { $hook(); } }
    function check() {}
    function fail() { throw new \DomainException(); }
    private function admit($rows) { if ($rows) { ${SEND} return false; } return true; }
    private function lend($rows) { if (!$rows) { return false; } ${SEND} return true; }
    function both() { ${FLUSH} ${HTTP} }`;
const subject = (body: string, files: Rule['files'] = {}): Shop =>
  open({ name: '', outcome: '', members, body, files }, 'dual-publish');
const caller = (body: string): Rule['files'] => ({
  'src/Service/Caller.php': php(
    `class Caller { function __construct(private Subject $subject, private Connection $db) {} function call(Order $order) { ${body} } }`,
  ),
});
const FLUSHING_BUS = edited(
  'config/packages/messenger.yaml',
  'event.bus: ~',
  'event.bus: { middleware: [doctrine_transaction] }',
);
const RUN = '$this->subject->run($order, []);';
const THROW = 'throw new \\DomainException();';
const IN_TRANSACTION = caller(`$this->db->transactional(function () use ($order) { ${RUN} });`);

interface JsonFinding {
  readonly handler: { readonly name: string };
  readonly publish: { readonly destination: string };
  readonly rewrite: { readonly protection?: string };
}

function inputOf(shop: Shop): Parameters<typeof contextFor>[0] {
  const workspace = memoryWorkspace(Object.fromEntries(shop.files()));
  return { workspace, config: defaultConfig, analysis: analyse(workspace, defaultConfig) };
}

/** The handler's calls in their order, with each scope in brackets after its options. */
function outline(shop: Shop): string {
  const [, body = ''] = /function run\(.*\n\s*\{([^]*?)\n {4}\}\n/.exec(shop.read('Subject')) ?? [];
  const parts = /scope\(([^)]*)\)|\}(?:,\s*)?\);|->(flush|insert|dispatch|request|commitSoFar|both|release)\(/g;
  return [...body.matchAll(parts)]
    .map(
      ([, options, call]) =>
        call ??
        (options === undefined
          ? ']'
          : `${options.replace(/protection: .*|: true|::class|\s/g, '').replace(/^,|,+$|,(?=[,\]])/g, '')}[`),
    )
    .join(' ');
}

describe("a handler that calls a bundle's flush", () => {
  const CRUD = 'extends \\EasyCorp\\Bundle\\EasyAdminBundle\\Controller\\AbstractCrudController';
  const PARENT = 'parent::persistEntity($manager, $order);';

  // prettier-ignore
  it.each([
    [CRUD, 'EntityManagerInterface', `${PARENT} ${SEND}`, /scope\(\)->dualPublish\([^]*parent::persistEntity[^]*dispatch[^]*\}\);/],
    [CRUD, 'EntityManagerInterface', `${SEND} ${PARENT}`, /afterFlush: [^]*dispatch[^]*parent::persistEntity[^]*\},\s*\);/],
    ['', '\\ApiPlatform\\State\\ProcessorInterface', `$saved = $this->inner->process($order); ${SEND} return $saved;`, /dualPublish\([^]*inner->process[^]*dispatch/],
    ['', '\\ApiPlatform\\GraphQl\\Resolver\\Stage\\WriteStageInterface', `($this->inner)($order); ${SEND}`, /dualPublish\([^]*inner\)\([^]*dispatch/],
    ['', '\\Sonata\\AdminBundle\\Model\\ModelManagerInterface', `$this->inner->update($order); ${SEND}`, /dualPublish\([^]*inner->update[^]*dispatch/],
    ['', '\\FOS\\UserBundle\\Model\\UserManagerInterface', `$this->inner->updateUser($order); ${SEND}`, /dualPublish\([^]*updateUser[^]*dispatch/],
  ])('has it in the scope: %s %s', async (head, type, body, scope) => {
skipRerun();
    const hook = php(`class Hook ${head}
{
    public function __construct(private ${type} $inner, private MessageBusInterface $bus)
    {
    }

    public function persistEntity(EntityManagerInterface $manager, $order)
    {
        ${body}
    }
}`);
    const shop = subject('', { 'src/Service/Hook.php': hook });

    const { reasons } = await shop.rewrite('Hook.persistEntity', 'dual-publish');

    expect(reasons).toEqual([]);
    expect(shop.read('Hook')).toMatch(scope);
    const findings = inputOf(shop).analysis.result.findings.filter(({ handler }) => handler.file.endsWith('/Hook.php'));
    expect(findings).toMatchObject([{ stage: 'dual-publish', protection: 'all-writes' }]);
  });

  it('asks about the gap if the bundle runs hooks after its flush', async () => {
    const rule = { name: '', outcome: '', body: `$admin->update($order); ${SEND}` };
    const signature = 'run(\\Sonata\\AdminBundle\\Admin\\AdminInterface $admin, Order $order)';

    expect(outcomeOf(await open({ ...rule, signature }, 'dual-publish').rewrite('Subject.run', 'dual-publish'))).toBe(
      'gap?',
    );
  });
});

describe('the default rewrite', () => {
  // prettier-ignore
  it.each<[string, string, string, string, Rule['files']?]>([
    ['a logger and a read', `${FLUSH} $this->logger->info('a'); $this->em->find(Order::class, 1); ${SEND}`, 'all-writes', '[ flush dispatch ]'],
    ['two statements', `${INSERT} ${INSERT} ${SEND}`, 'last-write', 'insert [ insert dispatch ]'],
    ['a second statement now and then', `${INSERT} if ($rows) { ${INSERT} } ${SEND}`, 'last-write', '[ insert insert dispatch ]'],
    ['a second statement that an error may skip', `${INSERT} try { $this->fail(); ${INSERT} } catch (\\DomainException) {} ${SEND}`, 'last-write', '[ insert insert dispatch ]'],
    ['a call between two writes of a branch', `if ($rows) { ${INSERT} ${HTTP} ${FLUSH} } ${SEND}`, 'last-write', '[ insert commitSoFar request flush dispatch ]'],
    ['a call before each write of a loop', `${FLUSH} foreach ($rows as $row) { ${HTTP} ${INSERT} } ${SEND}`, 'last-write', '[ flush commitSoFar request insert dispatch ]'],
    ['a call whose write a round may skip', `${FLUSH} foreach ($rows as $row) { ${HTTP} if ($row) { continue; } ${INSERT} } ${SEND}`, 'gap', '[ flush commitSoFar request insert dispatch ]'],
    ['a helper that writes and calls, before the last write', `${FLUSH} if ($rows) { $this->both(); } ${PERSIST} ${FLUSH} ${SEND}`, 'last-write', 'flush both [ flush dispatch ]'],
    ['criteria, dates, ids and enums', `${FLUSH} ${VALUES} ${SEND}`, 'all-writes', '[ flush dispatch ]', STATE],
    ['a method of an unknown value', `${FLUSH} $day = new \\DateTime(); $day = $rows[0]; $day->sync(); ${SEND}`, 'gap', 'flush [ dispatch ]'],
    ['a later read of the insert id on MySQL', `${INSERT} ${SEND} $this->http->request('GET', $this->db->lastInsertId());`, 'all-writes', '[ insert dispatch request ]', onMariadb],
    ['two flushes', `${FLUSH} ${FLUSH} ${SEND}`, 'last-write', '[ flush flush dispatch ]'],
    ['a loop of writes', `foreach ($rows as $row) { ${INSERT} } ${SEND}`, 'last-write', '[ insert dispatch ]'],
    ['a call between two writes', `${FLUSH} ${HTTP} ${FLUSH} ${SEND}`, 'last-write', 'flush request [ flush dispatch ]'],
    ['a call on the way out', `${FLUSH} if ($rows) { ${HTTP} return; } ${SEND}`, 'all-writes', '[ flush commitSoFar request dispatch ]'],
    ['a call before the publish', `${FLUSH} ${HTTP} ${SEND}`, 'gap', 'flush request [ dispatch ]'],
    ['a call now and then', `${FLUSH} if ($rows) { ${HTTP} } ${SEND}`, 'gap', '[ flush commitSoFar request dispatch ]'],
    ['a callable', `${FLUSH} $rows[0](); ${SEND}`, 'gap', 'flush [ dispatch ]'],
    ['a released lock', `$held = $this->locks->createLock('a'); $held->acquire(); ${FLUSH} $held->release(); ${SEND}`, 'gap', 'flush release [ dispatch ]'],
    ['a count of the written table', `${INSERT} $this->db->fetchOne('SELECT COUNT(*) FROM log'); ${SEND}`, 'gap', 'insert [ dispatch ]'],
    ['a call after an unresolved one', `${FLUSH} if ($rows) { $rows[0](); ${HTTP} return; } ${SEND}`, 'all-writes', '[ flush commitSoFar commitSoFar request dispatch ]'],
    ['two calls of a known client', `${FLUSH} if ($rows) { ${HTTP} ${HTTP} return; } ${SEND}`, 'all-writes', '[ flush commitSoFar request request dispatch ]'],
    ['a loop of unresolved calls in a helper', `${FLUSH} if ($rows) { $this->each($rows); } ${SEND}`, 'gap', 'hold:false[ flush dispatch ]'],
    ['a response', `${FLUSH} (new \\Symfony\\Component\\HttpFoundation\\Response())->send(); ${SEND}`, 'gap', 'flush [ dispatch ]'],
    ['a cache in shared memory', `${FLUSH} apcu_inc('version'); ${SEND}`, 'gap', 'flush [ dispatch ]'],
    ['a flush that a bundle indexes', `${FLUSH} ${SEND}`, 'gap', 'flush [ dispatch ]', { 'config/packages/fos_elastica.yaml': 'fos_elastica: { indexes: { order: { persistence: { driver: orm } } } }' }],
    ['a query that calls a function', `${FLUSH} $this->db->fetchOne('SELECT next_number(1)'); ${SEND}`, 'gap', 'flush [ dispatch ]'],
    ['a query that only computes', `${FLUSH} $this->db->fetchOne('SELECT lower(name) FROM tag WHERE id IN (1)'); ${SEND}`, 'all-writes', '[ flush dispatch ]'],
    ['a call after a rollback', `$this->db->beginTransaction(); ${FLUSH} if ($rows) { $this->db->rollBack(); ${INSERT} ${HTTP} return; } $this->db->commit(); ${SEND}`, 'all-writes', '[ flush insert commitSoFar request dispatch ]'],
    ['a helper that writes and calls, in the scope', `${INSERT} if ($rows) { $this->both(); return; } ${SEND}`, 'gap', 'hold:false[ insert both dispatch ]'],
    ['two publishes', `${FLUSH} ${SEND} ${OTHER}`, 'all-writes', 'together[ flush dispatch dispatch ]'],
    ['a caught publish before another', `${FLUSH} try { ${SEND} } catch (\\Exception) {} ${OTHER}`, 'gap', '[ flush dispatch dispatch ]'],
    ['a flush that the bus makes', `${PERSIST} ${SEND}`, 'all-writes', 'afterFlush[ dispatch ]', FLUSHING_BUS],
    ['a publish before a change, on a bus that flushes', `${SEND} ${PERSIST} ${FLUSH}`, 'all-writes', 'afterFlush[ dispatch flush ]', FLUSHING_BUS],
    ['a flash message before a bus that flushes', `${FLUSH} $session = $this->request->getSession(); $session->getFlashBag()->add('a', 'b'); ${SEND}`, 'all-writes', '[ flush dispatch ]', FLUSHING_BUS],
    ['a publish before its flush', `${PERSIST} ${SEND} ${FLUSH}`, 'all-writes', 'afterFlush[ dispatch flush ]'],
    ['a publish and its flush in one catch', `try { $this->fail(); } catch (\\DomainException) { ${PERSIST} ${SEND} ${FLUSH} }`, 'all-writes', 'afterFlush[ dispatch flush ]'],
    ['a catch that undoes the work', `try { ${FLUSH} ${SEND} } catch (\\Exception $e) { ${INSERT} throw $e; }`, 'all-writes', 'withdraw[ flush dispatch ] insert'],
    ['a catch that logs', `try { ${FLUSH} ${SEND} } catch (\\Exception $e) { $this->logger->error('a'); throw $e; }`, 'all-writes', '[ flush dispatch ]'],
    ['a caller that would undo the work', `${FLUSH} ${SEND}`, 'all-writes', '[ flush dispatch ]', caller(`try { ${RUN} } catch (\\Exception) { ${INSERT} }`)],
    ['a finally that writes', `try { ${FLUSH} ${SEND} } finally { ${INSERT} }`, 'all-writes', '[ flush dispatch ] insert'],
    ["a dispatch's result", `${FLUSH} $sent = ${SEND}`, 'all-writes', 'withdraw[ flush dispatch ]'],
    ["a caller's transaction", `${FLUSH} ${HTTP} ${SEND}`, 'all-writes', 'flush request inTransaction[ dispatch ]', IN_TRANSACTION],
  ])('of a handler with %s', async (_, body, protection, expected, files) => {
skipRerun();
    const shop = subject(body, files);
    const input = inputOf(shop);
    const finding = input.analysis.result.findings.find(({ handler }) => handler.name === 'Subject.run');
    const findings = finding && findingsOfHandler(input.analysis, finding);
    const planned = findings && planRewrite(findings, 'dual-publish', contextFor(input, finding.handler.file, {}));
    const asks = protection === 'gap' ? { kind: 'blocked', reasons: [], questions: [{ id: GAP }] } : { kind: 'edits' };
    expect(planned?.result).toMatchObject({ ...asks, protection });

    const { reasons, followUps } = await shop.rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'as-is' } });

    expect(reasons).toEqual([]);
    expect(followUps[0]).toContain(`Protection: ${protection}.`);
    expect(outline(shop)).toBe(expected);
  });

  // prettier-ignore
  it.each([
    ['an unresolved call before its flush', `${PERSIST} ${SEND} $rows[0](); ${FLUSH}`, 'after-flush close'],
    ['a flush on each side', `${FLUSH} ${PERSIST} ${SEND} ${FLUSH}`, 'after-flush close'],
    ['a notice behind it', `${PERSIST} ${OTHER} try { $order->id; } finally { ${SEND} } ${FLUSH}`, 'after-flush close'],
    ['a finally around it', `${PERSIST} try { $order->id; } finally { ${SEND} } ${FLUSH}`, 'close'],
    ['a catch around it', `${PERSIST} try { $this->fail(); } catch (\\DomainException) { ${SEND} } ${FLUSH}`, 'close'],
    ['a caught throw behind it', `${PERSIST} try { if ($rows) { ${SEND} $this->fail(); } } catch (\\DomainException) {} ${FLUSH}`, 'close'],
    ['another message after an earlier flush', `${FLUSH} ${OTHER} ${PERSIST} ${SEND} ${FLUSH}`, 'as-is after-flush close'],
    ['its own class after an earlier flush', `${FLUSH} ${SEND} ${PERSIST} ${SEND} ${FLUSH}`, 'as-is after-flush close'],
    ['its own class before and after the flush', `${PERSIST} ${SEND} ${FLUSH} ${SEND}`, 'as-is after-flush close'],
    ['a notice whose bus flushes', `${PERSIST} if ($rows) { ${SEND} ${THROW} }`, 'close', FLUSHING_BUS],
    ['a change to a new entity that the bus flushes', `$this->em->persist($new = new Order()); ${FLUSH} $new->state = 1; ${SEND}`, 'after-flush close', FLUSHING_BUS],
    ['a change to an entity of the request', `${FLUSH} $this->request->get('order')->getSession()->add('a'); ${SEND}`, 'after-flush close', FLUSHING_BUS],
  ])('never stores a message ahead of its write, with %s', async (_, body, choices, files = {}) => {
    skipRerun();
    const { questions: [question] = [] } = await subject(body, files).rewrite('Subject.run', 'dual-publish');
    expect(question?.choices.map(({ value }) => value).join(' ')).toBe(choices);

    const kept = await subject(body, files).rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'as-is' } });

    expect(outcomeOf(kept)).toMatch(choices.includes('as-is') ? /^$/ : /^nothing-to-protect/);
  });

  it("lets a callee's own message wait for the caller's flush", async () => {
    const notifier = php(`class Notifier {
      function __construct(private MessageBusInterface $bus, private EntityManagerInterface $em) {}
      function tell(array $rows) { ${OTHER} if ($rows) { ${PERSIST} ${FLUSH} } }
      function tellAll(array $rows) { $this->tell($rows); ${SEND} } }`);
    const body = `${PERSIST}\n$this->notifier->tellAll($rows);\n${FLUSH}`;
    const files = { 'src/Service/Notifier.php': notifier };
    const shop = open({ name: '', outcome: '', members: 'private Notifier $notifier;', body, files }, 'dual-publish');

    const { reasons } = await shop.rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'after-flush' } });

    expect(reasons).toEqual([]);
    expect(shop.read('Subject')).toMatch(
      /afterFlush: [^]*dualPublish\([^\]]*OrderPlaced[^]*tellAll[^]*flush\(\);\s*\}/,
    );
  });

  it("protects a message between two flushes after the answer 'after-flush'", async () => {
    const shop = subject(`${FLUSH} ${HTTP} ${PERSIST} ${SEND} ${FLUSH}`);
    const answers = { [GAP]: 'after-flush' };
    expect(await shop.rewrite('Subject.run', 'dual-publish', { answers })).toMatchObject({ protection: 'all-writes' });
    expect(outline(shop)).toBe('flush request afterFlush[ dispatch flush ]');
    const { stdout } = await outboxify(['check', '--format', 'json'], { cwd: shop.folder });
    expect(stdout).not.toContain('Subject.run');
  });

  // prettier-ignore
  it.each([
    ['a call', HTTP, '[ flush dispatch ] request [ dispatch ]'],
    ['a helper that sometimes writes and calls', 'if ($rows) { $this->both(); }', '[ flush dispatch ] both [ dispatch ]'],
  ])('protects the first message although the second waits for %s', async (_, between, expected) => {
skipRerun();
    const shop = subject(`${FLUSH}\n${SEND}\n${between}\n${OTHER}`);
    const scan = async (): Promise<unknown> => {
      const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd: shop.folder });
      const { findings } = JSON.parse(stdout) as { findings: JsonFinding[] };
      const own = findings.filter(({ handler }) => handler.name === 'Subject.run');
      return Object.fromEntries(own.map(({ publish, rewrite }) => [publish.destination, rewrite.protection]));
    };
    const protections = { OrderPaid: 'all-writes', OrderPlaced: 'gap' };
    expect(await scan()).toEqual(protections);

    const { followUps } = await shop.rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'as-is' } });

    expect(outline(shop)).toBe(expected);
    expect(followUps.slice(0, 2)).toEqual([
      expect.stringContaining('Protection: gap.'),
      expect.stringMatching(/^Protection of .*OrderPaid.*: all-writes/),
    ]);
    expect(await scan()).toEqual(protections);
  });

  // prettier-ignore
  it.each([
    ['a call', `${FLUSH}\n${HTTP}\n$sent = ${SEND}`, /Move '\$this->http->request.*:\d+\) before the write, or after .*dispatch/],
    ['a later flush', `${FLUSH} ${PERSIST} $sent = ${SEND} ${FLUSH}`, /publishes before its write.* Move the publish/],
    ['a loop', `${FLUSH} foreach ($rows as $row) { $sent = ${SEND} }`, /Move the write into that loop/],
  ])('is refused if a failed send is withdrawn and %s makes a gap', async (_, body, move) => {
skipRerun();
    const { reasons } = await subject(body).rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'as-is' } });

    expect(reasons).toEqual([{ code: 'nothing-to-protect', message: expect.stringMatching(move) }]);
  });

  it('is offered if one of its withdrawn messages has no gap', async () => {
    const shop = subject(`${FLUSH} $sent = ${SEND} ${HTTP} $next = ${OTHER}`);

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('gap?');
  });

  it("takes the owner's word that a library only reads, for every handler", async () => {
    const work = `${FLUSH} $this->pages->slice($rows); ${SEND}`;
    const choicesOf = async (shop: Shop): Promise<unknown> =>
      (await shop.rewrite('Subject.run', 'dual-publish')).questions?.[0]?.choices.map(({ value }) => value);
    const shop = subject(work);
    expect(await choicesOf(shop)).toEqual(['as-is', 'harmless', 'close']);

    const { answers = {}, protection } = await shop.rewrite('Subject.run', 'dual-publish', {
      answers: { [GAP]: 'only-reads' },
    });

    expect([protection, outline(shop)]).toEqual(['all-writes', '[ flush dispatch ]']);
    expect(answers).toEqual({ 'gap:Acme-Paging-Pages:slice': 'only-reads' });
    expect(outcomeOf(await subject(work).rewrite('Subject.run', 'dual-publish', { answers }))).toBe('');
    const other = subject(work.replace('slice', 'purge'));
    expect(outcomeOf(await other.rewrite('Subject.run', 'dual-publish', { answers }))).toBe('gap?');
  });

  it.each([
    ['gap', `${FLUSH} ${HTTP} ${SEND}`],
    ['last-write', `${INSERT} ${INSERT} ${SEND}`],
    ['last-write', `${FLUSH} ${HTTP} ${FLUSH} ${SEND} ${INSERT}`],
  ])('with the protection %s goes to outbox-only and back', async (protection, body) => {
    skipRerun();
    const shop = subject(body);
    const original = shop.files();
    await shop.rewrite('Subject.run', 'dual-publish', { answers: { [GAP]: 'as-is' } });

    const states = () => {
      const { findings, safe } = inputOf(shop).analysis.result;
      return [...findings, ...safe]
        .filter(({ handler }) => handler?.name === 'Subject.run')
        .map((each) => `${each.stage ?? 'safe'} ${each.protection}`);
    };
    expect(states()).toEqual([`dual-publish ${protection}`]);

    expect((await shop.rewrite('Subject.run', 'outbox-only')).reasons).toEqual([]);
    expect(states()).toEqual([protection === 'gap' ? 'outbox-only gap' : 'safe last-write']);
    await shop.undo('Subject.run', 'outbox-only');
    await shop.undo('Subject.run', 'dual-publish');
    expect(shop.files()).toEqual(original);
  });

  // prettier-ignore
  it.each([
    ['in a catch that rethrows', `${FLUSH} try { $rows[0](); } catch (\\Exception $e) { ${SEND} throw $e; }`, 'publish-in-catch'],
    ['in the catch of a flush', `try { ${FLUSH} ${SEND} } catch (\\Exception) { ${SEND} }`, 'publish-in-catch'],
    ['in a finally', `try { ${FLUSH} } finally { ${SEND} }`, 'publish-in-finally'],
    ['before a helper that throws', `${FLUSH} if ($rows) { ${SEND} $this->fail(); }`, 'publish-in-catch'],
    ['before a throw that precedes every write', `${SEND} if ($rows) { ${THROW} } ${PERSIST} ${FLUSH}`, 'publish-in-catch'],
    ['whose flag leads to a throw', `${FLUSH} $isOk = true; if ($rows) { ${SEND} $isOk = false; } if (!$isOk) { ${THROW} }`, 'publish-in-catch'],
    ['whose error is thrown later', `${FLUSH} $errors = []; if ($rows) { $errors[] = $rows; ${SEND} } if (count($errors) > 0) { $this->fail(); }`, 'publish-in-catch'],
    ['whose condition is tested again', `${FLUSH} if ($rows) { ${SEND} } if ($rows) { ${THROW} }`, 'publish-in-catch'],
    ['whose entry is tested again', `${FLUSH} if ($rows['late']) { ${SEND} } if ($rows['late']) { ${THROW} }`, 'publish-in-catch'],
    ['whose entry leads to a throw', `${FLUSH} $errors = []; if ($rows) { $errors['late'] = true; ${SEND} } if ($errors) { ${THROW} }`, 'publish-in-catch'],
    ['whose branch sets an entry that leads to a throw', `${FLUSH} if ($rows['late']) { ${SEND} $rows['why'] = sprintf('%d', 1); } if (isset($rows['why'])) { ${THROW} }`, 'publish-in-catch'],
    ['whose condition shares a source with that of a throw', `${FLUSH} $late = array_filter($rows); $fits = [] === $late; if ($late) { ${SEND} } if (!$fits) { ${THROW} }`, 'publish-in-catch'],
    ['whose result leads to a throw by another entry', `${FLUSH} $report = $rows[0](); if ($report['late']) { ${SEND} } if (!$report['fits']) { ${THROW} }`, 'publish-in-catch'],
    ['whose argument tells of errors in two entries', `${FLUSH} if ($rows['errors']) { ${SEND} } if (!$rows['fits']) { ${THROW} }`, 'publish-in-catch'],
    ['before a throw for another entry', `${FLUSH} if ($rows['notify']) { ${SEND} } if ($rows['late']) { ${THROW} }`, ''],
    ['of a helper whose result leads to a throw', `${FLUSH} $isOk = $this->admit($rows); if (!$isOk) { ${THROW} }`, 'publish-in-catch'],
    ['of a helper that succeeds with it', `${FLUSH} $isOk = $this->lend($rows); if (!$isOk) { ${THROW} }`, ''],
    ['on a branch before an unrelated throw', `${FLUSH} if ($rows) { ${SEND} } if ($order->getId() > 1) { ${THROW} }`, ''],
    ['before a throw that may not come', `${FLUSH} ${SEND} if ($rows) { ${THROW} }`, ''],
    ['in a catch that goes on', `${FLUSH} try { $rows[0](); } catch (\\Exception) { ${SEND} }`, ''],
  ])("judges a message %s, in a caller's transaction", async (_, body, outcome) => {
skipRerun();
    expect(outcomeOf(await subject(body, IN_TRANSACTION).rewrite('Subject.run', 'dual-publish'))).toBe(outcome);
  });

  it.each([
    [`${SEND} $this->db->rollBack();`, 'publish-in-catch'],
    [`$this->db->rollBack(); ${SEND}`, ''],
  ])('judges a message beside the rollback of its own transaction: %s', async (reaction, outcome) => {
    skipRerun();
    const work = `${FLUSH} $this->db->commit(); ${SEND}`;
    const shop = subject(
      `$this->db->beginTransaction(); try { ${work} } catch (\\Exception $e) { ${reaction} throw $e; }`,
    );
    const answers = { [GAP]: 'as-is' };

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', { answers }))).toBe(outcome);
  });

  it('links no message to the rollback of a later transaction', async () => {
    const later = `$this->db->beginTransaction(); try { ${FLUSH} $this->db->commit(); } catch (\\Exception $e) { $this->db->rollBack(); throw $e; }`;
    const shop = subject(
      `${FLUSH} $isKnown = false; if ($rows) { ${SEND} $isKnown = true; } if (!$isKnown) { ${later} }`,
    );

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('');
  });

  it("is refused if the project's own outbox has no 'scope'", async () => {
    const own = '<?php namespace App; abstract class Own implements \\Outboxify\\Bundle\\OutboxInterface {}';
    const shop = open(
      { name: '', outcome: '', body: `${FLUSH} ${SEND}`, files: { 'src/Own.php': own } },
      'dual-publish',
    );

    expect((await shop.rewrite('Subject.run', 'dual-publish')).reasons).toMatchObject([
      { code: 'no-outbox', message: expect.stringContaining("without the method 'scope'") },
    ]);
  });

  it('is one transaction before DBAL 3.3, which has no middleware', async () => {
    const manifest = JSON.parse(base['composer.json'] ?? '') as { require: object };
    const require = { ...manifest.require, 'doctrine/dbal': '^2.13' };
    const shop = subject(`${FLUSH} ${SEND}`, { 'composer.json': JSON.stringify({ ...manifest, require }) });

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('');
    expect(shop.read('Subject')).toContain('$this->outbox->dualPublish(');
  });
});
