// Each shape of a rewrite, with each kind of work on rows that two requests share.
import type { Program } from './grammar.js';
import { baseFiles } from './project.js';
import { method } from './render-body.js';
import { folderOf, service, toFile, type Files } from './render.js';

const send = (step: string): string => `$this->bus->dispatch(new Placed("${step}", null));`;
const save = (label: string): string =>
  `$this->entityManager->persist(new Item(${label})); $this->entityManager->flush();`;
const sql = (text: string, value: string): string => `$this->connection->executeStatement('${text}', [${value}]);`;
const add = (id: string): string => sql('UPDATE tally SET total = total + 1 WHERE id = ?', id);
const lock = (id: string): string =>
  `$this->connection->fetchOne('SELECT total FROM tally WHERE id = ? FOR UPDATE', [${id}]);`;
const ifBoth = (count: string): string => `if (${count} >= 2) { ${send('both $label')} }`;

/** What a request does after it has saved an item with `$label`. `$own` is 1 or 2, and `$other` is the other request's. */
export const works = {
  nothing: '',
  'one shared row': add('1'),
  'a trigger that catches its errors': sql('INSERT INTO visit VALUES (?)', '1'),
  count: ifBoth("$this->connection->fetchOne('SELECT COUNT(*) FROM item WHERE label = ?', [$label])"),
  'count by a repository': ifBoth("$this->items->count(['label' => $label])"),
  list: ifBoth("count($this->connection->fetchFirstColumn('SELECT id FROM item WHERE label = ?', [$label]))"),
  'opposed updates': `${add('$own')} ${add('$other')}`,
  'opposed locks': `${lock('$own')} ${lock('$other')}`,
  'unique inserts': `foreach ([$own, $other] as $name) { ${sql('INSERT INTO tag VALUES (?) ON CONFLICT DO NOTHING', '$name')} }`,
} as const;

const SAVE = save('$label');
const DONE = send('done $own $label');

/** The handler around the work, and the text by which its rewrite after the answer `close` is recognised. */
export const shapes = {
  scope: { body: (work) => `${SAVE} ${work} ${DONE}`, sign: /outbox->/ },
  batches: { body: (work) => `foreach (range('a', 'b') as $label) { ${SAVE} ${work} ${DONE} } `, sign: /outbox->/ },
  'batches in parts': {
    body: (work) =>
      `foreach (range('a', 'b') as $label) { ${send('next $own $label')} ${SAVE} ${work} ${DONE} } $this->entityManager->flush();`,
    sign: /commitSoFar/,
  },
  keep: {
    body: (work) => `${SAVE} ${work} if (1 === $own) { throw new \\DomainException('refused'); } ${DONE}`,
    sign: /keep: true/,
  },
  'commit-before': {
    body: (work) => `${save("'first'")} $this->http->request('POST', 'pay'); ${SAVE} ${work} ${DONE}`,
    sign: /commitSoFar/,
  },
  guard: {
    body: (work) =>
      `if (!${sql('INSERT INTO tag VALUES (?) ON CONFLICT DO NOTHING', "'guard'").slice(0, -1)}) { return; } ${work.replaceAll('$own', '1').replaceAll('$other', '2')} ${send('done $label')}`,
    sign: /outbox->/,
  },
  'doctrine://': { body: (work) => `${SAVE} ${work} ${DONE}`.replaceAll('Placed', 'Queued'), sign: /ransaction/ },
  listener: { body: () => `$GLOBALS['request'] = [$own, $other, $label]; ${SAVE}`, sign: /BeforeCommit/ },
} satisfies Record<string, { readonly body: (work: string) => string; readonly sign: RegExp }>;

export interface ConcurrentProgram extends Program {
  readonly shape: keyof typeof shapes;
  readonly work: keyof typeof works;
}

export const SCHEMA = `CREATE TABLE IF NOT EXISTS tally (id int PRIMARY KEY, total int);
CREATE TABLE IF NOT EXISTS visit (tally int);
CREATE OR REPLACE FUNCTION count_visit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN UPDATE tally SET total = total + 1 WHERE id = NEW.tally; RETURN NEW; EXCEPTION WHEN OTHERS THEN RETURN NEW; END $$;
CREATE OR REPLACE TRIGGER count_visit AFTER INSERT ON visit FOR EACH ROW EXECUTE FUNCTION count_visit();
CREATE TABLE IF NOT EXISTS tag (name text UNIQUE);
CREATE TABLE IF NOT EXISTS messenger_messages (id bigserial, body text, headers text, queue_name text, created_at timestamp, available_at timestamp, delivered_at timestamp);`;

/** A listener hears every flush of its project, so its program has to be the only one. */
export function renderProject(programs: readonly ConcurrentProgram[]): Files {
  const files = { ...baseFiles(), 'schema.sql': SCHEMA } as Record<string, string>;
  files['config/packages/framework.yaml'] = (files['config/packages/framework.yaml'] ?? '').replace(
    '        routing:\n',
    "            table: 'doctrine://default?auto_setup=false'\n$&            App\\Message\\Queued: table\n",
  );
  files['src/Message/Queued.php'] = (files['src/Message/Event.php'] ?? '').replace(
    'abstract class Event',
    'final class Queued',
  );
  for (const program of programs) {
    const addClass = (name: string, head: string, lines: readonly string[]): void => {
      files[`${folderOf(program)}/${name}.php`] = toFile(
        program,
        service(`final class ${name}`, [method(head, lines)]),
      );
    };
    const work = works[program.work];
    addClass('Controller', 'public function handle(int $own, int $other): void', [
      "$label = 'a';",
      shapes[program.shape].body(work),
    ]);
    if (program.shape !== 'listener') continue;
    addClass('Listener', 'public function postFlush(): void', [
      "[$own, $other, $label] = $GLOBALS['request'];",
      work,
      DONE,
    ]);
    files['config/services.yaml'] +=
      `\n    App\\P${program.seed}\\Listener:\n        tags: [{ name: doctrine.event_listener, event: postFlush }]\n`;
  }
  return files;
}
