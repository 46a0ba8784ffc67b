// What runs before the commit and what after it: flush listeners, callbacks, and messages that wait for a flush.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Problem } from '../../../src/core/problem.js';
import { outboxify } from '../../cli/in-process.js';
import type { Shop } from '../../symfony/rewrites.js';
import { base, FLUSH, HTTP, open, outcomeOf, php, SEND } from '../../symfony/rules.js';

type Files = Readonly<Record<string, string>>;

const SUBJECT = 'src/Service/Subject.php';
const explicit = { form: 'explicit' } as const;

const members = String.raw`
    private \Symfony\Component\EventDispatcher\EventDispatcherInterface $events;
    private \Acme\Tasks $tasks;
    private array $kept = [];
    function now(callable $work) { if (null !== $work) { $work(); } }
    function keep(callable $work) { $this->tasks->add($work); }
    function keepWrapped(callable $work) { $this->tasks->add(fn () => $work()); }
    function save($entity) { $this->em->persist($entity); ${FLUSH} }
    function note($text) { $this->em->persist(new Order($text)); ${FLUSH} }
    function tryToNote($text) { try { $this->note($text); } catch (\Exception) { } }`;

function subject(body: string, files: Files = {}, signature?: string): Shop {
  const shop = open({ name: '', outcome: '', members, body, files, ...(signature && { signature }) }, 'dual-publish');
  // The explicit form is refused for a file that mentions these stamps.
  const before = shop.read('Subject');
  shop.write([{ file: SUBJECT, before, after: before.replace(/^use .*Stamp.*\n/m, '') }]);
  return shop;
}

const listener = (head: string, method: string): Files => ({
  'src/Service/Listener.php': php(`use Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsDoctrineListener;
${head} { private HttpClientInterface $http; public function ${method} { ${HTTP} } }`),
});
const services = (text: string): Files => ({ 'config/services.yaml': `${base['config/services.yaml']}\n${text}\n` });
const TAG = 'tags: [{ name: doctrine.event_listener, event: postFlush }]';
const ATTRIBUTE = '#[AsDoctrineListener(event: \\Doctrine\\ORM\\Events::postFlush)]';
const INVOKABLE = listener(`${ATTRIBUTE} class Listener`, '__invoke()');
const SEARCH_INDEX = {
  'config/packages/search.yaml': 'fos_elastica: { indexes: { order: { persistence: { driver: orm } } } }',
};

describe('a listener that calls out after each flush', () => {
  // prettier-ignore
  it.each<[string, Files]>([
    ['__invoke with an attribute', INVOKABLE],
    ['an inherited __invoke', { ...listener('abstract class Listener', '__invoke()'), 'src/Service/Heir.php': php(`#[\\Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsDoctrineListener('postFlush')] class Heir extends Listener {}`) }],
    ['a method of a trait', { ...listener('trait Listener', 'postFlush()'), 'src/Service/User.php': php('class User { use Listener; }') }],
    ['a tagged service', { ...listener('class Listener', '__invoke()'), ...services(`    App\\Service\\Listener: { ${TAG} }`) }],
    ['a method that takes the event', listener('class Listener', 'refresh(\\Doctrine\\ORM\\Event\\PostFlushEventArgs $event)')],
    ["a package's tagged service", services(`    Acme\\Indexer: { ${TAG} }`)],
    ['FOSElasticaBundle', SEARCH_INDEX],
    ['TypesenseBundle', { 'config/packages/search.yaml': 'acseo_typesense: { collections: {} }' }],
    ['Turbo', { 'src/Entity/Post.php': php('use Symfony\\UX\\Turbo\\Attribute\\Broadcast; #[Broadcast] class Post {}') }],
  ])('keeps its place behind the commit: %s', async (_, files) => {
    const shop = subject(`${FLUSH}\n${SEND}`, files);

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('gap?');
    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', explicit))).toBe('hook');
  });
});

describe('a dispatch in a callback', () => {
  const CALLBACK = `function () { ${SEND} }`;

  it.each([
    [`$this->events->addListener('done', ${CALLBACK});`, 'publish-in-closure'],
    [`register_shutdown_function(${CALLBACK});`, 'publish-in-closure'],
    [`$this->tasks->add(${CALLBACK});`, 'publish-in-closure'],
    [`$task = ${CALLBACK}; $this->tasks->add($task);`, 'publish-in-closure'],
    [`$this->keep(${CALLBACK});`, 'publish-in-closure'],
    [`$this->keepWrapped(${CALLBACK});`, 'publish-in-closure'],
    [`$this->now(${CALLBACK});`, ''],
    [`$task = ${CALLBACK}; $task();`, ''],
    [`array_map(${CALLBACK}, [1]);`, ''],
  ])('%s gives "%s", after a flush and inside one', async (statement, outcome) => {
    const inside = subject(statement, {}, 'postPersist(\\Doctrine\\ORM\\Event\\PostPersistEventArgs $event)');
    const behind = subject(`${FLUSH} ${statement}`);

    expect(outcomeOf(await inside.rewrite('Subject.postPersist', 'dual-publish'))).toBe(outcome);
    expect(outcomeOf(await behind.rewrite('Subject.run', 'dual-publish'))).toBe(outcome);
  });
});

const ANNOUNCE = '$this->bus->dispatch(new OrderPaid($order->id));';

describe('a dispatch before a write', () => {
  it.each([
    [`${ANNOUNCE} ${FLUSH}`, ''],
    [`${ANNOUNCE} $this->save($order);`, ''],
    [`$id = $order->id; $this->bus->dispatch(new OrderPaid($id)); $this->save($order);`, ''],
    [`$this->em->persist($order); ${ANNOUNCE} try { ${FLUSH} } catch (\\Exception) { }`, ''],
    [`${ANNOUNCE} $this->note($rows);`, 'gap?'],
    [`${ANNOUNCE} $this->tryToNote($order);`, 'gap?'],
    [`${SEND} $this->note($rows);`, 'gap?'],
    [`$this->em->persist(new Order($rows)); ${ANNOUNCE} ${FLUSH}`, 'gap?'],
    [`${ANNOUNCE} $this->db->insert('log', $rows);`, 'gap?'],
  ])('waits only for one that it is about: %s', async (body, outcome) => {
    const shop = subject(body);

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe(outcome);
    expect(shop.read('Subject').includes('afterFlush')).toBe(outcome === '');
  });
});

describe("a dispatch after a caught SQL error in PostgreSQL's transaction", () => {
  const INSERT = "$this->db->insert('log', []);";

  it.each([
    [INSERT, 'catch-in-span'],
    [`$this->db->transactional(function () { ${INSERT} });`, ''],
  ])('%s gives "%s"', async (statement, outcome) => {
    const caught = `try { ${statement} } catch (UniqueConstraintViolationException) { }`;
    const shop = subject(`$this->db->transactional(function () { ${FLUSH} ${caught} ${SEND} });`);

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe(outcome);
  });
});

describe('a patch with such a fault', () => {
  const KEEP = '$this->tasks->add(function () { $0 });';

  // prettier-ignore
  it.each<[string, string, { form?: 'explicit' }, Files, readonly [string, string]]>([
    ['call-in-hold', `${FLUSH}\n${SEND}`, {}, INVOKABLE, ['', '']],
    ['unsafe-scope', `${FLUSH}\n${SEND}`, explicit, INVOKABLE, ['', '']],
    ['unsafe-scope', `${FLUSH}\n${SEND}`, explicit, SEARCH_INDEX, ['', '']],
    ['unsafe-scope', `${ANNOUNCE} $this->save($order);`, {}, {}, ['$this->save($order)', '$this->tryToNote($rows)']],
    ['protection-untrue', `${FLUSH}\n${SEND}`, {}, {}, [SEND, KEEP.replace('$0', SEND)]],
  ])('is named by check as %s, and by update: %s', async (rule, body, wishes, files, [from, to]) => {
    const shop = subject(body);
    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', wishes))).toBe('');
    const cwd = shop.folder;
    const listRules = async (): Promise<string[]> => {
      const { stdout } = await outboxify(['check', '--format', 'json'], { cwd });
      const { problems } = JSON.parse(stdout) as { problems: Problem[] };
      return problems.map((each) => each.rule).filter((each) => /^(?:unsafe-|call-in-|protection-)/.test(each));
    };
    expect(await listRules()).toEqual([]);

    shop.write(Object.entries(files).map(([file, after]) => ({ file, before: null, after })));
    writeFileSync(path.join(cwd, SUBJECT), readFileSync(path.join(cwd, SUBJECT), 'utf8').replace(from, () => to));

    expect(await listRules()).toContain(rule);
  });
});
