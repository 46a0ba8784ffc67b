import type { Caller, Program } from './grammar.js';
import { compensation, indent, method, renderBody } from './render-body.js';

export type Files = Readonly<Record<string, string>>;

export const folderOf = ({ seed }: Program): string => `src/P${seed}`;
export const controllerOf = ({ seed }: Program): string => `App\\P${seed}\\Controller`;

const IMPORTS = [
  'App\\Entity\\Item',
  ...['AddItem', 'Changed', 'Event', 'Placed', 'Queued'].map((name) => `App\\Message\\${name}`),
  'Outboxify\\Bundle\\Outbox',
  'App\\Repository\\ItemRepository',
  'Doctrine\\DBAL\\Connection',
  'Doctrine\\ORM\\EntityManagerInterface',
  'Psr\\Log\\LoggerInterface',
  'Symfony\\Bridge\\Twig\\Mime\\TemplatedEmail',
  'Symfony\\Component\\DependencyInjection\\Attribute\\Autoconfigure',
  'Symfony\\Component\\EventDispatcher\\Attribute\\AsEventListener',
  ...[
    'Attribute\\AsMessageHandler',
    'Envelope',
    'MessageBusInterface',
    'Stamp\\ConsumedByWorkerStamp',
    'Stamp\\DelayStamp',
    'Stamp\\DispatchAfterCurrentBusStamp',
    'Stamp\\HandledStamp',
  ].map((name) => `Symfony\\Component\\Messenger\\${name}`),
  'Symfony\\Component\\Routing\\Annotation\\Route',
  'Symfony\\Contracts\\EventDispatcher\\EventDispatcherInterface',
  'Symfony\\Contracts\\HttpClient\\HttpClientInterface',
];

/** Types by property. A class gets those that it uses. */
const DEPENDENCIES = {
  entityManager: 'EntityManagerInterface',
  connection: 'Connection',
  items: 'ItemRepository',
  bus: 'MessageBusInterface',
  commandBus: 'MessageBusInterface',
  flushingBus: 'MessageBusInterface',
  workerBus: 'MessageBusInterface',
  publisher: 'Publisher',
  dispatcher: 'EventDispatcherInterface',
  http: 'HttpClientInterface',
  mailer: '\\Symfony\\Component\\Mailer\\MailerInterface',
  texter: '\\Symfony\\Component\\Notifier\\TexterInterface',
  hub: '\\Symfony\\Component\\Mercure\\HubInterface',
  cache: '\\Psr\\SimpleCache\\CacheInterface',
  index: '\\Elastica\\SearchableInterface',
  statsd: '\\DataDog\\DogStatsd',
  journal: '\\Acme\\Audit\\Journal',
  logger: 'LoggerInterface',
  handler: 'Handler',
  outbox: 'Outbox',
};

const ACTIONS: Readonly<Record<Caller, readonly string[]>> = {
  plain: ['return $this->handler->handle($flags);'],
  flushing: ['$result = $this->handler->handle($flags);', '$this->entityManager->flush();', '', 'return $result;'],
  wrapped: ['return $this->entityManager->wrapInTransaction(fn (): array => $this->handler->handle($flags));'],
  compensating: ['try {', '    return $this->handler->handle($flags);', ...compensation("'request'"), '}'],
  middleware: ['return $this->commandBus->dispatch(new Command($flags))->last(HandledStamp::class)->getResult();'],
  worker: [
    'return $this->workerBus->dispatch(new Job($flags), [new ConsumedByWorkerStamp()])->last(HandledStamp::class)->getResult();',
  ],
};

/** Returns a program's classes. With `scope`, the whole handler runs in that method of the outbox. */
export function render(program: Program, scope?: 'dualPublish' | 'storeOnly'): Files {
  const methods: string[] = [];
  const lines = renderBody(program.body, methods);
  const body =
    scope === undefined
      ? lines
      : [`return $this->outbox->${scope}([Event::class], function () use ($flags): array {`, ...indent(lines), '});'];
  const handler = service('final class Handler', [
    method('public function handle(array $flags): array', body),
    ...methods,
  ]);
  const actions = program.callers.map(
    (caller) =>
      `    #[Route('/${program.seed}/${caller}')]\n${method(`public function ${caller}(array $flags): array`, ACTIONS[caller])}`,
  );
  const classes = {
    Handler: handler,
    Controller: service('final class Controller', actions),
    ...(program.callers.includes('middleware') ? handled('Command', 'command.bus') : {}),
    ...(program.callers.includes('worker') ? handled('Job', 'worker.bus') : {}),
    ...(handler.includes('$this->publisher') ? port : {}),
    ...(handler.includes('$this->dispatcher') ? listener : {}),
    ...(handler.includes('new Place(') ? publishingHandler : {}),
    ...(program.hook === undefined ? {} : { ItemListener: renderHook(program) }),
  };
  const onBus = (code: string): string => code.replace(/(?<=\$this->|\$)bus\b/g, program.bus ?? 'bus');
  return Object.fromEntries(
    Object.entries(classes).map(([name, code]) => [`${folderOf(program)}/${name}.php`, toFile(program, onBus(code))]),
  );
}

export function toFile({ seed }: Program, code: string): string {
  const used = IMPORTS.filter((name) => new RegExp(`\\b${name.split('\\').at(-1)}\\b`).test(code));
  const imports = used.map((name) => `use ${name};\n`).join('');
  return `<?php\n\ndeclare(strict_types=1);\n\nnamespace App\\P${seed};\n\n${imports}${imports === '' ? '' : '\n'}${code}\n`;
}

export function service(head: string, methods: readonly string[]): string {
  const code = methods.join('\n\n');
  const parameters = Object.entries(DEPENDENCIES)
    .filter(([name]) => code.includes(`$this->${name}->`))
    .map(([name, type]) => `        private ${type} $${name},\n`);
  return `${head}\n{\n    public function __construct(\n${parameters.join('')}    ) {\n    }\n\n${code}\n}`;
}

const handled = (name: string, bus: string) => ({
  [name]: `final class ${name}\n{\n${method('public function __construct(public array $flags)', [])}\n}`,
  [`${name}Handler`]: service(`#[AsMessageHandler(bus: '${bus}')]\nfinal class ${name}Handler`, [
    method(`public function __invoke(${name} $command): array`, ['return $this->handler->handle($command->flags);']),
  ]),
});

const publishingHandler = {
  Place: `final class Place\n{\n${method('public function __construct(public string $label)', [])}\n}`,
  PlaceHandler: service('#[AsMessageHandler]\nfinal class PlaceHandler', [
    method('public function __invoke(Place $command): void', [
      '$this->entityManager->persist(new Item($command->label));',
      '$this->bus->dispatch(new Placed($command->label, $command->label));',
    ]),
  ]),
};

function renderHook({ seed, hook }: Program): string {
  const scheduled = '$this->entityManager->getUnitOfWork()->getScheduledEntityInsertions()';
  return service(
    `#[Autoconfigure(tags: [['doctrine.event_listener' => ['event' => '${hook}']]])]\nfinal class ItemListener`,
    [
      method(`public function ${hook}($event): void`, [
        `foreach (${hook === 'prePersist' ? '[$event->getObject()]' : scheduled} as $item) {`,
        `    if ($item instanceof Item && str_starts_with($item->getLabel(), 'h${seed}x')) {`,
        '        $this->bus->dispatch(new Placed($item->getLabel(), $item->getLabel()));',
        '    }',
        '}',
      ]),
    ],
  );
}

const port = {
  Publisher:
    'interface Publisher\n{\n    public function publish(Event ...$events): void;\n\n    public function tryToPublish(Event $event): void;\n}',
  MessengerPublisher: service('final class MessengerPublisher implements Publisher', [
    method('public function publish(Event ...$events): void', [
      'foreach ($events as $event) {',
      '    $this->bus->dispatch($event);',
      '}',
    ]),
    method('public function tryToPublish(Event $event): void', [
      'try {',
      '    $this->bus->dispatch($event);',
      '} catch (\\Throwable $exception) {',
      '    $this->logger->error($exception->getMessage());',
      '}',
    ]),
  ]),
};

const listener = {
  Saved: `final class Saved\n{\n${method('public function __construct(public string $step, public ?string $about, public ?int $itemId = null)', [])}\n}`,
  SavedListener: service('#[AsEventListener]\nfinal class SavedListener', [
    method('public function __invoke(Saved $event): void', [
      '$this->bus->dispatch(new Placed($event->step, $event->about, $event->itemId));',
    ]),
  ]),
};
