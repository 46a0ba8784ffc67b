import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { FLUSH, HTTP, open, outcomeOf, php, SEND } from '../../../symfony/rules.js';

// Each shape that looks like a gap and is none stands beside one that looks the same and is.

const INSERT = "$this->db->insert('log', []);";
const THROW = 'throw new \\DomainException();';
const members = String.raw`
    private \Psr\Log\LoggerInterface $logger;
    private \Symfony\Contracts\EventDispatcher\EventDispatcherInterface $events;
    private \Acme\Monitoring\Tracker $tracker;
    private \Acme\Broker\Topology $topology;
    private \Psr\Clock\ClockInterface $clock;
    private \Symfony\Component\HttpFoundation\Request $request;
    private $log;
    private bool $isReady = false;
    private int $failures = 0;
    function atomically(callable $work) { return $this->db->isTransactionActive() ? $work() : $this->db->transactional($work); }
    function store() { $isOwn = !$this->db->isTransactionActive(); if ($isOwn) { $this->db->beginTransaction(); } ${INSERT} if ($isOwn) { $this->db->commit(); } }
    function storeOnce() { if ($this->db->getTransactionNestingLevel() > 0) { ${INSERT} return; } $this->db->transactional(function () { ${INSERT} }); }
    function route(array $rows) { if ($rows) { ${HTTP} return; } ${SEND} }
    function sendThenCall(array $rows) { if ($rows) { ${SEND} } ${HTTP} }
    function plan(array $rows) { foreach ($rows as $row) { $days = (new \Carbon\CarbonPeriod('today'))->toArray(); array_shift($days)->roundSecond(); $days[0]->floorHour(); foreach ($days as $day) { $day->ceilHour(); } } ${FLUSH} }
    function runAll(array $rows) { $days = array_values($rows); foreach ($days as $day) { $day->run(); } ${FLUSH} }
    function init() { $this->topology->declareQueues(); $this->isReady = true; }
    function tell() { if (!$this->isReady) { $this->init(); } ${SEND} }`;
const files = {
  'src/Service/Paid.php': php('class Paid {}'),
  'src/Service/Forwarder.php': php(String.raw`#[\Symfony\Component\EventDispatcher\Attribute\AsEventListener]
class Forwarder { function __construct(private MessageBusInterface $bus) {} function __invoke(Paid $event) { $this->bus->dispatch(new OrderPlaced(1)); } }`),
};
const EMIT = '$this->events->dispatch(new Paid());';
const caught = (body: string): string => `${FLUSH} ${HTTP} try { ${SEND} } catch (\\Exception $e) { ${body} }`;

// prettier-ignore
it.each([
  ['a transaction that is open or else begun', `$this->store(); ${SEND}`, ''],
  ['such a transaction around a callback', `$this->atomically(function () { ${INSERT} }); ${SEND}`, ''],
  ['such a transaction after an early return', `$this->storeOnce(); ${SEND}`, ''],
  ['such a transaction inside another', `$this->db->transactional(function () { ${INSERT} $this->store(); }); ${SEND}`, ''],
  ['such a transaction and a call', `$this->store(); ${HTTP} ${SEND}`, 'gap?'],
  ['a listener that only publishes', `${FLUSH} ${EMIT} ${SEND}`, ''],
  ['such a listener after the publish', `${FLUSH} ${SEND} ${EMIT}`, ''],
  // A property lasts for one request, so each request is the first use.
  ['a set-up on first use', `${FLUSH} $this->tell();`, 'gap?'],
  ['a call before a continue', `foreach ($rows as $row) { ${INSERT} if ($row) { ${HTTP} continue; } ${SEND} }`, ''],
  ['a call on the other branch, in a loop', `foreach ($rows as $row) { ${INSERT} if ($row) { ${HTTP} } else { ${SEND} } }`, ''],
  ['a call in an earlier round', `${INSERT} foreach ($rows as $row) { if ($row) { ${HTTP} continue; } ${SEND} }`, 'gap?'],
  ['a call under the opposite condition', `${FLUSH} if ($rows) { ${HTTP} } if (!$rows) { ${SEND} }`, ''],
  ['a condition that changes', `${FLUSH} if ($rows) { ${HTTP} $rows = []; } if (!$rows) { ${SEND} }`, 'gap?'],
  ['a call on a branch without braces', `${FLUSH} if ($rows) ${HTTP} else ${SEND}`, 'gap?'],
  ['a call before a throw in a try', `try { ${FLUSH} if ($rows) { ${HTTP} ${THROW} } ${SEND} } finally { $rows = []; }`, ''],
  ['a call in a catch that rethrows', `try { ${FLUSH} } catch (\\Exception $e) { ${HTTP} throw $e; } ${SEND}`, ''],
  // The commit stands in the handler, before all of the helper.
  ["a call on a helper's other branch", `${FLUSH} $this->route($rows);`, 'gap?'],
  ['a call after the publish of a helper', `${FLUSH} $this->sendThenCall($rows);`, 'gap?'],
  ['a computed level', `${FLUSH} $this->logger->{$rows[0]}('a'); $this->logger->log($rows[0], 'a'); ${SEND}`, ''],
  ['a computed level of an untyped logger', `${FLUSH} $level = $rows[0]; $this->log->$level('a'); ${SEND}`, ''],
  ['a computed method of a client', `${FLUSH} $this->http->{$rows[0]}('a'); ${SEND}`, 'gap?'],
  ['date arithmetic before the only flush', `${SEND} $due = $this->clock->now()->add($rows[0])->sub($rows[1]); ${FLUSH}`, ''],
  ['arithmetic on an untyped date', `${SEND} $due = (clone $rows[0])->sub(new \\DateInterval('P1D')); ${FLUSH}`, ''],
  ['date arithmetic between two flushes', `${FLUSH} $due = (new \\DateTime())->modify('noon')->add($rows[0]); ${SEND} ${FLUSH}`, ''],
  ["dates from a list, before a helper's flush", `$this->plan($rows); ${SEND}`, ''],
  ["unknown objects from a list, before a helper's flush", `$this->runAll($rows); ${SEND}`, 'gap?'],
  ['an object without the connection', `${SEND} $days = new \\Acme\\Days('de'); $days->skip(2); ${FLUSH}`, ''],
  ['an object with the connection', `${SEND} $days = new \\Acme\\Days(); $days->setDb($this->db); $days->skip(2); ${FLUSH}`, 'gap?'],
  ['an unknown call before the only flush', `${SEND} $rows[0]->sub($rows[1]); ${FLUSH}`, 'gap?'],
  ["a request's parameters", `${FLUSH} $this->request->query->all(); ${SEND}`, ''],
  ["an object among a request's attributes", `${FLUSH} $this->request->attributes->get('a')->run(); ${SEND}`, 'gap?'],
  ['a query expression', `${FLUSH} $query = $this->em->createQueryBuilder(); $query->expr()->eq('a', 'b'); ${SEND}`, ''],
  ['a mail that is only built', `${FLUSH} (new \\Symfony\\Bridge\\Twig\\Mime\\TemplatedEmail())->from('a')->subject('b'); ${SEND}`, ''],
  ['a catch that logs and wraps', caught(`$this->logger->{$rows[0]}('a'); ${THROW}`), 'gap?'],
  ['a catch that reports', caught('$this->tracker->notifyException($e); throw $e;'), 'gap?'],
  ['a catch that counts', caught("$this->failures += 1; $this->tracker->increment('failed_sends');"), 'gap?'],
  ['a catch that retries', caught(`usleep(1000); ${SEND}`), 'gap?'],
  ['a loop that retries', `${FLUSH} ${HTTP} for ($try = 1; ; $try++) { try { ${SEND} break; } catch (\\Exception $e) { if ($try > 2) { throw $e; } usleep(1000); } }`, 'gap?'],
  ['a catch that undoes', caught(INSERT), 'nothing-to-protect'],
  ['a catch that refunds', caught('$this->tracker->refund($e);'), 'nothing-to-protect'],
])('a handler with %s', async (name, body, outcome) => {
  const shop = open({ name, outcome, members, body, files }, 'dual-publish');
  const prepared = await shop.rewrite('Subject.run', 'dual-publish');
  expect(outcomeOf(prepared)).toBe(outcome);
  if (outcome === '') expect(prepared.followUps[0]).toContain('Protection: all-writes.');
});

// prettier-ignore
it.each([
  ['is only the subject of a search', `${FLUSH} preg_match('/a/', $rows[0]); ${SEND} return $rows;`, false],
  ['takes the matches of a search', `${FLUSH} preg_match('/a/', 'a', $rows); ${SEND} return $rows;`, true],
  ['is set again before it is read', `${FLUSH} foreach ($rows as $row) { ${SEND} } foreach ($rows as $row) { echo $row; }`, false],
  ['is unset later', `$id = 1; ${FLUSH} $b = $id; ${SEND} unset($id);`, false],
  ['is set unless the loop goes on', `foreach ($rows as $row) { if ($row) { $id = 1; } else { continue; } ${INSERT} $b = $id; ${SEND} }`, false],
  ['is read in the same try', `try { ${FLUSH} $id = 1; ${SEND} echo $id; } catch (\\DomainException) {}`, false],
  ['is read in a catch', `try { ${FLUSH} $id = 1; ${SEND} } catch (\\DomainException) { echo $id; }`, true],
])('a variable that %s', async (name, body, needsReference) => {
  const { changes } = await open({ name, outcome: '', body }, 'dual-publish').rewrite('Subject.run', 'dual-publish');
  expect(changes.find(({ file }) => file.endsWith('Subject.php'))?.after?.includes('&$')).toBe(needsReference);
});

it("does not take a helper's scope for a transaction around its caller", async () => {
  const helper = `function save() { ${INSERT} $this->bus->dispatch(new OrderPlaced(1)); }`;
  const shop = open({ body: `${SEND} ${HTTP} $this->save();`, members: helper }, 'dual-publish');
  expect((await shop.rewrite('Subject.save', 'dual-publish')).protection).toBe('all-writes');
  expect((await shop.rewrite('Subject.run', 'dual-publish')).protection).toBe('gap');
});

it("still sees a caller's transaction beyond a helper's scope", async () => {
  const helpers = `function save() { ${INSERT} $this->bus->dispatch(new OrderPlaced(1)); }
    function work() { $this->save(); ${HTTP} ${SEND} }`;
  const shop = open({ body: '$this->db->transactional(fn () => $this->work());', members: helpers }, 'dual-publish');
  expect((await shop.rewrite('Subject.save', 'dual-publish')).reasons).toEqual([]);
  expect((await shop.rewrite('Subject.work', 'dual-publish')).protection).toBe('all-writes');
});

it("passes check with a helper's scope inside its caller's", async () => {
  const helper = `function tell(array $rows) { if ($rows) { ${INSERT} $this->bus->dispatch(new OrderPlaced(1)); } else { ${SEND} } }`;
  const shop = open({ body: `${FLUSH} $this->tell($rows);`, members: helper }, 'dual-publish');
  for (const name of ['Subject.tell', 'Subject.run'])
    expect((await shop.rewrite(name, 'dual-publish')).reasons).toEqual([]);
  const { problems } = JSON.parse((await outboxify(['check', '--format', 'json'], { cwd: shop.folder })).stdout);
  expect(problems.filter(({ file }) => file?.endsWith('Subject.php'))).toEqual([]);
});
