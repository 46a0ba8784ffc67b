import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { guessIds } from '../../../../src/core/guess.js';
import { FLUSH, open, SEND } from '../../../symfony/rules.js';
import { plannedProject, script } from '../publish-kit.js';

const queue = "const queue = new (require('bullmq').Queue)('loans');";
const add = "await queue.add('lent', { id });";
const listGuesses = (output: unknown) => guessIds.filter((id) => JSON.stringify(output).includes(id));

it('sees the call of a known client, whatever the client is named', async () => {
  const names = 'clinic encounter hitCounter metrics span tracer logger log performance resolve res'.split(' ');
  const clients = [
    ["require('axios').create()", "await %.post('/a');"],
    ["new (require('ioredis'))()", "await %.incr('a');"],
    ["new (require('ioredis'))()", "%.set('a', 1);"],
    ["new (require('ioredis'))()", 'await %.info();'],
  ];
  const files = clients.flatMap(([client, call], at) =>
    names.map((name) => {
      const head = `${queue}\nconst ${name} = ${client};`;
      return [`src/${name}${at}.js`, script(head, { lend: `${call.replace('%', name)} ${add}` })['src/loans.js']];
    }),
  );
  const library = await plannedProject({ ...script('', {}), ...Object.fromEntries(files) }, [
    'bullmq',
    'axios',
    'ioredis',
  ]);

  const { findings } = await library.run('scan');

  const stated = findings.map(({ handler, rewrite }) => [handler.file, rewrite.protection]);
  expect(Object.fromEntries(stated)).toEqual(
    Object.fromEntries(files.map(([file]) => [file, file.endsWith('2.js') ? 'all-writes' : 'gap'])),
  );
});

it('prints each guess that a protection rests on, and has a gap if that guess is turned off', async () => {
  const calls = {
    'logger-call': 'logger.info(id);',
    'metric-call': 'await metrics.increment(id);',
    'computing-call': 'await flag.validate(id);',
    'set-up-call': "thing.configure('a');",
    'unshared-state': 'remember(id);',
    'database-name': "await thing.page(db('loans'));",
  };
  const head = `${queue}\nconst { logger, metrics, thing } = require('@acme/kit');\nconst log = require('pino')();\nconst latest = new Map();\nfunction remember(id) { latest.set(id, 1); }`;
  const handlers = Object.fromEntries(guessIds.map((id, at) => [`lend${at}`, `${add} ${calls[id]} ${add}`]));
  const known = `console.log(id); log.info(id); ${add} ${add} logger.info(id);`;
  const library = await plannedProject(script(head, { ...handlers, known }), ['bullmq', 'pino', '@acme/kit']);
  const preview = (name: string) => library.run('rewrite', name, '--to', 'dual-publish');
  const config = JSON.parse(library.read('outboxify.json'));

  expect(listGuesses(await library.run('explain', 'guesses'))).toEqual(guessIds);
  const plain = await preview('known');
  expect(JSON.stringify(plain)).toContain('all-writes');
  expect(listGuesses(plain)).toEqual([]);
  for (const [at, id] of guessIds.entries()) {
    const output = await preview(`lend${at}`);
    expect(listGuesses(output)).toEqual([id]);
    expect(JSON.stringify(output)).toContain(`without which '${calls[id].replace(/^await |;$/g, '')}' (src/loans.js:`);
    library.write('outboxify.json', JSON.stringify({ ...config, disabledHeuristics: [id] }));
    expect((await preview(`lend${at}`)).questions).toMatchObject([{ id: expect.stringMatching(/^gap:/) }]);
    expect(readFileSync('docs/reference.md', 'utf8')).toContain(`| \`${id}\` |`);
  }
});

it('states the same protection under any name, or prints the guess that differs', async () => {
  // In each shape, % is replaced by a neutral name and by one that a pattern knows.
  const shapes = [
    ['cache', 'const % = new Map();', `%.set(id, 1); ${add}`],
    ['lockedIds', 'const % = new Set();', `%.delete(id); ${add}`],
    ['releaseLock', 'function %(id) { console.log(id); }', `%(id); ${add}`],
    ['releaseLock', 'let turn; function %(id) { turn = id; }', `%(id); ${add}`],
    ['mutex', '', `const { % } = flag; %.leave(); ${add}`],
    ['res', '', `const { % } = flag; const sent = %.send(id); ${add} return sent;`],
    ['assert', "const % = require('axios').create();", `await %.post('/a'); ${add}`],
    ['performance', "const % = require('@acme/kit');", `await %.post('/a'); ${add}`],
    ['logger', "const % = require('@acme/kit');", `try { ${add} } catch (e) { %.info(id); } ${add}`],
    [
      'logger',
      "const % = { info: (id) => db('loans').del() };",
      `try { ${add} } catch (e) { await %.info(id); } ${add}`,
    ],
  ];
  const toFile = (head, body, name, handler) => [
    `src/${handler}.js`,
    script(`${queue}\n${head}`, { [handler]: body })['src/loans.js'].replaceAll('%', name),
  ];
  const files = shapes.flatMap(([name, head, body], at) => [
    toFile(head, body, name, `named${at}`),
    toFile(head, body, 'clinic', `neutral${at}`),
  ]);
  const library = await plannedProject({ ...script('', {}), ...Object.fromEntries(files) }, [
    'bullmq',
    'axios',
    '@acme/kit',
  ]);
  const { findings } = await library.run('scan');
  const isProtected = (name) =>
    findings.every(({ handler, rewrite }) => handler.name !== name || /write/.test(rewrite.protection));

  const unexplained = [];
  for (const [at, shape] of shapes.entries()) {
    const better = [`named${at}`, `neutral${at}`].filter(isProtected);
    if (better.length !== 1) continue;
    const output = await library.run('rewrite', better[0], '--to', 'dual-publish');
    if (listGuesses(output).length === 0) unexplained.push(shape.join(' '));
  }

  expect(new Set(findings.map(({ handler }) => handler.name)).size).toBe(files.length);
  expect(unexplained).toEqual([]);
});

it.each([
  ['$this->logger->info(1);', 'all-writes', ['logger-call']],
  ['$this->slugger->make(1);', 'all-writes', ['computing-call']],
  ['$this->catalog->getPrice(1);', 'all-writes', ['computing-call']],
  ['$this->psr->info(1);', 'all-writes', []],
  ['$this->catalog->info(1);', 'gap', []],
])('does the same in PHP for %s', async (call, protection, ids) => {
  const members = String.raw`private \Acme\Slugger $slugger; private \Psr\Log\LoggerInterface $psr;`;
  const shop = open({ name: '', outcome: '', members, body: `${FLUSH} ${call} ${SEND}` }, 'dual-publish');
  const answers = { 'gap:src/Service/Subject.php:Subject.run': 'as-is' };

  const prepared = await shop.rewrite('Subject.run', 'dual-publish', { answers });

  expect([prepared.protection, listGuesses(prepared.followUps)]).toEqual([protection, ids]);
});

it.each([
  ['Order', 'gap'],
  ['Photo', 'all-writes'],
])("counts the request of a postLoad listener of %s for that entity's reads", async (entity, protection) => {
  const listener = String.raw`<?php
namespace App\Listener;
#[\Doctrine\Bundle\DoctrineBundle\Attribute\AsEntityListener(event: 'postLoad', entity: \App\Entity${'\\'}${entity}::class)]
class Signer
{
    public function __construct(private \Symfony\Contracts\HttpClient\HttpClientInterface $http) {}
    public function postLoad(object $row): void { $this->http->request('POST', '/sign'); }
}`;
  const body = `${FLUSH} $this->em->find(Order::class, 1); ${SEND}`;
  const shop = open({ name: '', outcome: '', body, files: { 'src/Listener/Signer.php': listener } }, 'dual-publish');
  const answers = { 'gap:src/Service/Subject.php:Subject.run': 'as-is' };

  expect((await shop.rewrite('Subject.run', 'dual-publish', { answers })).protection).toBe(protection);
});
