import { describe, expect, it } from 'vitest';
import { accountFiles, entity, onMariadb } from '../../symfony/accounts.js';
import { checkClosed, closing, FLUSH, open, SEND, type Rule } from '../../symfony/rules.js';

const ACCOUNT = '\\App\\Entity\\Account';
const signature = `run(${ACCOUNT} $from, ${ACCOUNT} $to, Accounts $accounts, int $a, int $b, array $ids)`;
const load = (name: string, id: string): string => `${name} = $this->em->find(${ACCOUNT}::class, ${id});`;
const credit = (id: string, amount = '1'): string =>
  `$this->db->executeStatement('UPDATE account SET balance = balance + ? WHERE id = ?', [${amount}, ${id}]);`;
const own = (body: string): string => `$this->em->wrapInTransaction(function () use ($a, $b, $from, $to) { ${body} });`;
const CHILD = '$this->em->persist(new \\App\\Entity\\Entry($from));';
const LOG = "$this->db->insert('history', ['state' => 'a']);";
const READ = "$this->db->fetchOne('SELECT 1 FROM account');";

const TAG = '$this->em->persist(new \\App\\Entity\\Tag($id));';
const twice = (table: string): string =>
  `foreach ([$a, $b] as $id) { $this->db->insert('${table}', ['name' => $id]); }`;
const tagFiles = {
  ...entity('Tag', 'public function __construct(#[ORM\\Column(unique: true)] public int $name) {}'),
  ...entity(
    'Board',
    '#[ORM\\OneToMany(targetEntity: Tag::class)] public $pinned; function isFull() { return \\count($this->pinned) > 1; }',
  ),
  'keys.sql': `CREATE TABLE plain (id int PRIMARY KEY, name text); CREATE UNIQUE INDEX one ON public.indexed (name);
    CREATE TABLE named (name varchar(9), PRIMARY KEY(name));`,
};

type Case = Omit<Rule, 'files' | 'signature'>;
const onPostgres = (rule: Case): Rule => ({
  ...rule,
  signature,
  files: { ...accountFiles, ...tagFiles },
  body: `${rule.body} ${SEND}`,
});
const onMysql = (rule: Case): Rule => ({ ...onPostgres(rule), files: { ...accountFiles, ...onMariadb } });

// prettier-ignore
const postgresCases: readonly Case[] = [
  { name: 'two entities in two flushes', body: `$from->add(-1); ${FLUSH} $to->add(1); ${FLUSH}`, outcome: 'deadlock?' },
  { name: 'two entities in one flush', body: `$from->add(-1); $to->add(1); ${FLUSH}`, outcome: '' },
  { name: 'one entity in two flushes', body: `$from->add(-1); ${FLUSH} $from->balance = 0; ${FLUSH}`, outcome: '' },
  { name: 'two entities through a repository', body: '$x = $accounts->find($a); $y = $accounts->find($b); $x->add(1); $accounts->save($x); $y->add(1); $accounts->save($y);', outcome: 'deadlock?' },
  { name: 'a new entity and a loaded one', body: `$new = new ${ACCOUNT}(); $new->add(1); $accounts->save($new); $to->add(1); ${FLUSH}`, outcome: '' },
  { name: 'a helper that runs twice below one call', members: `function both($a, $b) { ${LOG} $this->one($a); $this->one($b); } function one($id) { ${load('$it', '$id')} $it->add(1); ${FLUSH} }`, body: '$this->both($a, $b);', outcome: 'deadlock?' },
  { name: 'statements on two rows', body: `${credit('$a')} ${credit('$b')}`, outcome: 'deadlock?' },
  { name: 'statements on one row', body: `${credit('$a', '$b')} ${credit('$a', '$to->id')}`, outcome: '' },
  { name: 'a statement and an entity', body: `${credit('$a')} ${load('$it', '$b')} $it->add(1); ${FLUSH}`, outcome: 'deadlock?' },
  { name: 'a statement and the entity of its row', body: `${credit('$a')} ${load('$it', '$a')} $it->add(1); ${FLUSH}`, outcome: '' },
  { name: 'statements in two branches', body: `if ($a > $b) { ${credit('$a')} } else { ${credit('$b')} }`, outcome: '' },
  { name: 'statements in one transaction', body: own(`${credit('$a')} ${credit('$b')}`), outcome: '' },
  { name: 'a REPLACE for each row', body: `foreach ([$a, $b] as $id) { $this->db->executeStatement('REPLACE INTO account (id) VALUES (?)', [$id]); }`, outcome: 'deadlock?' },
  { name: 'a statement for each row', body: `foreach ([$a, $b] as $id) { ${credit('$id')} }`, outcome: 'deadlock?' },
  { name: 'one flush after a loop', body: `foreach ($ids as $id) { ${load('$it', '$id')} $it->add(1); } ${FLUSH}`, outcome: '' },
  { name: 'a child before its parent', body: `${CHILD} ${FLUSH} $from->add(1); ${FLUSH}`, outcome: '' },
  { name: 'two rows with a default time', body: `${LOG} ${LOG}`, outcome: 'time?' },
  { name: 'unique entities in several flushes', body: `foreach ([$a, $b] as $id) { ${TAG} ${FLUSH} }`, outcome: 'deadlock?' },
  { name: 'unique entities in one flush', body: `foreach ($ids as $id) { ${TAG} } ${FLUSH}`, outcome: '' },
  { name: 'rows with a unique index', body: twice('indexed'), outcome: 'deadlock?' },
  { name: 'rows with a natural key', body: twice('named'), outcome: 'deadlock?' },
  { name: 'rows with only an id', body: twice('plain'), outcome: '' },
  { name: 'a count of a lazy collection', members: 'function full(\\App\\Entity\\Board $board) { return $board->isFull(); }', body: `$id = 1; ${TAG} ${FLUSH} $this->full($ids[0]);`, outcome: 'visibility?' },
  { name: 'a search whose SQL is in a variable', body: `${LOG} $sql = 'SELECT state FROM history'; $this->db->fetchFirstColumn($sql);`, outcome: 'visibility?' },
  { name: 'a read by id after an insert', body: `${LOG} $this->db->fetchOne('SELECT state FROM history WHERE id = ?', [$a]);`, outcome: '' },
  { name: 'a guarded cache delete', members: 'private \\Psr\\SimpleCache\\CacheInterface $cache;', body: `${LOG} if ($this->cache->has('a')) { $this->cache->delete('a'); }`, outcome: 'external?' },
  { name: 'two rows with now()', body: `foreach ([$a, $b] as $id) { $this->db->executeStatement('INSERT INTO visits VALUES (?, now())', [$id]); }`, outcome: 'time?' },
  { name: 'two rows that nothing orders by their time', body: "$this->db->executeStatement('INSERT INTO pings VALUES (now())');".repeat(2), outcome: '' },
  { name: 'two rows with a time from PHP', body: "$this->db->insert('history', ['created_at' => date('c')]);".repeat(2), outcome: '' },
  { name: 'two entities without a time', body: `${CHILD} ${FLUSH}`.repeat(2), outcome: '' },
];

// prettier-ignore
const mysqlCases: readonly Case[] = [
  { name: 'a child before its parent', body: `${CHILD} ${FLUSH} $from->add(1); ${FLUSH}`, outcome: 'deadlock?' },
  { name: 'a parent before its child', body: `$from->add(1); ${FLUSH} ${CHILD} ${FLUSH} $from->add(1); ${FLUSH}`, outcome: '' },
  { name: 'a child and its parent in one flush', body: `${CHILD} $from->add(1); ${FLUSH}`, outcome: '' },
  { name: 'an insert of an unrelated entity', body: `$this->em->persist(new Order()); ${FLUSH} $from->add(1); ${FLUSH}`, outcome: '' },
  { name: 'two rows with a default time', body: `${LOG} ${LOG}`, outcome: '' },
  { name: 'two reads beside a transaction', body: `${LOG} ${READ} ${own(`${READ} ${LOG}`)}`, outcome: 'isolation?' },
  { name: 'two reads in one transaction', body: own(`${READ} ${READ} ${LOG}`), outcome: '' },
];

describe('a shared transaction', () => {
  it.each(postgresCases)('on PostgreSQL, $name: $outcome', (rule) => checkClosed(onPostgres(rule)));

  it.each(mysqlCases)('on MySQL, $name: $outcome', (rule) => checkClosed(onMysql(rule)));

  it.each([
    ['two reads', onMysql, `${FLUSH} ${READ} $accounts->findOneBy([]); ${FLUSH}`, true],
    ['a read in a loop', onMysql, `${FLUSH} foreach ($ids as $id) { ${load('$it', '$id')} } ${FLUSH}`, true],
    ['one read after the write', onMysql, `${READ} ${FLUSH} ${READ} ${FLUSH}`, false],
    ['two reads on PostgreSQL', onPostgres, `${FLUSH} ${READ} ${READ} ${FLUSH}`, false],
  ])('is READ COMMITTED only where a read could be stale: %s', async (name, on, body, isSet) => {
    const shop = open(on({ name, body, outcome: '' }), 'dual-publish');

    expect((await shop.rewrite('Subject.run', 'dual-publish', closing())).reasons).toEqual([]);
    expect(shop.read('Subject').includes('readCommitted: true')).toBe(isSet);
  });

  it('is not asked about where the middleware has opened it already', () => {
    const members = `#[AsMessageHandler(bus: 'command.bus')] function handle(StockChanged $command) { ${credit('$command->a')} ${credit('$command->b')} ${SEND} }`;

    return checkClosed({ name: '', body: '', members, outcome: '' }, 'Subject.handle');
  });

  it('gives an inbox the level of a scope inside it', async () => {
    const body = `${FLUSH} ${READ} ${READ} ${FLUSH} ${SEND}`;
    const shop = open({ name: '', body, files: onMariadb, outcome: '' }, 'inbox');
    await shop.rewrite('Subject.__invoke', 'dual-publish', closing('Subject.__invoke'));

    expect((await shop.rewrite('Subject.__invoke', 'inbox')).reasons).toEqual([]);
    expect(shop.read('Subject').match(/readCommitted: true/g)).toHaveLength(2);
  });
});
