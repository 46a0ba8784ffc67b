import { expect, it } from 'vitest';
import { FLUSH, HTTP, open, outcomeOf, php, SEND } from './rules.js';

// Each shape that looks like a gap and is none stands beside one that looks the same and is.

const INSERT = "$this->db->insert('log', []);";
const THROW = 'throw new \\DomainException();';
const members = String.raw`
    private \Psr\Log\LoggerInterface $logger;
    private \Symfony\Contracts\EventDispatcher\EventDispatcherInterface $events;
    private \Acme\Monitoring\Tracker $tracker;
    private \Acme\Broker\Topology $topology;
    private $log;
    private bool $isReady = false;
    private int $failures = 0;
    function atomically(callable $work) { return $this->db->isTransactionActive() ? $work() : $this->db->transactional($work); }
    function store() { $isOwn = !$this->db->isTransactionActive(); if ($isOwn) { $this->db->beginTransaction(); } ${INSERT} if ($isOwn) { $this->db->commit(); } }
    function storeOnce() { if ($this->db->getTransactionNestingLevel() > 0) { ${INSERT} return; } $this->db->transactional(function () { ${INSERT} }); }
    function route(array $rows) { if ($rows) { ${HTTP} return; } ${SEND} }
    function sendThenCall(array $rows) { if ($rows) { ${SEND} } ${HTTP} }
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
