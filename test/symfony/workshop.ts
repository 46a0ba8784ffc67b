import { base, FLUSH, php } from './rules.js';

const CREATE = '$order = new Order();\n        $this->em->persist($order);';
const SAVE = `${CREATE}\n        ${FLUSH}`;
const ANNOUNCE = '$this->bus->dispatch(new OrderPaid($order->getId()));';
export const SECOND_EVENT = '\n        $this->events[] = new OrderPlaced(1);';
const INJECTED = 'private EntityManagerInterface $em, private MessageBusInterface $bus';

const service = (name: string, parameters: string, members: string): Record<string, string> => ({
  [`src/Service/${name}.php`]: php(`class ${name}
{
    public function __construct(${parameters})
    {
    }

    ${members}
}`),
});

/** The explicit form refuses a file that names a stamp which defers the dispatch. */
const withoutStamps = (files: Record<string, string>): Record<string, string> =>
  Object.fromEntries(Object.entries(files).map(([file, text]) => [file, text.replace(/^use .*Stamp.*\n/m, '')]));

/** An aggregate, and a handler such as `Baskets.close` that dispatches its events after the flush. */
const aggregate = (name: string): Record<string, string> => ({
  [`src/Service/${name}.php`]: php(`class ${name}
{
    private array $events = [];

    public function close(): void
    {
        $this->events[] = new OrderPaid(1);${name === 'Cart' ? SECOND_EVENT : ''}
    }

    public function releaseEvents(): array
    {
        [$events, $this->events] = [$this->events, []];

        return $events;
    }
}`),
  ...withoutStamps(
    service(
      `${name}s`,
      INJECTED,
      `public function close(${name} $aggregate): void
    {
        $aggregate->close();
        ${SAVE}
        foreach ($aggregate->releaseEvents() as $event) {
            $this->bus->dispatch($event);
        }
    }`,
    ),
  ),
});

/** Handlers that commit in parts, listen to a flush, or publish without a broker's transport. They extend the shop. */
export const workshopFiles: Readonly<Record<string, string>> = {
  ...base,
  'config/packages/messenger.yaml': (base['config/packages/messenger.yaml'] ?? '').replace(
    '        routing:',
    "            local: 'doctrine://default'\n        routing:\n            App\\Service\\Chore: local",
  ),
  'config/services.yaml': `services:
    _defaults: { autowire: true, autoconfigure: true, public: true }
    App\\: { resource: '../src/', exclude: ['../src/{Entity,Message,Kernel.php}'] }
    sent: '@messenger.transport.async'
    App\\Service\\Collector:
        tags: [{ name: doctrine.event_listener, event: postUpdate }, { name: doctrine.event_listener, event: postFlush }]
    App\\Service\\DeferredChores: { tags: [{ name: messenger.message_handler, bus: event.bus }] }
    rabbit:
        class: PhpAmqpLib\\Connection\\AMQPStreamConnection
        arguments: ['%env(key:host:url:RABBIT)%', '%env(key:port:url:RABBIT)%', guest, guest]
    channel: { class: PhpAmqpLib\\Channel\\AMQPChannel, factory: ['@rabbit', channel] }
    AMQPConnection:
        class: AMQPConnection
        arguments: [{ host: '%env(key:host:url:RABBIT)%', port: '%env(key:port:url:RABBIT)%' }]
        calls: [[connect]]
    AMQPChannel: { class: AMQPChannel, arguments: ['@AMQPConnection'] }
    AMQPExchange: { class: AMQPExchange, arguments: ['@AMQPChannel'] }
    App\\Service\\OnChannel: { arguments: { $channel: '@channel' } }
    App\\Service\\Courier: { arguments: ['@rabbit'] }
`,
  'src/Service/Chore.php': php('class Chore {}'),
  ...Object.assign({}, ...['Basket', 'Cart'].map(aggregate)),
  ...service(
    'Parts',
    INJECTED,
    `public function import(array $rows): void
    {
        foreach ($rows as $i => $row) {
            $this->em->persist(new Order());
            $this->bus->dispatch(new OrderPaid($row));
            if (1 === $i % 2) {
                ${FLUSH}
                $this->em->clear();
            }
        }
        ${FLUSH}
    }

    public function pay(string $gateway): void
    {
        ${SAVE}
        // The payment.
        exec($gateway);
        $this->em->persist(new Order());
        ${FLUSH}
        ${ANNOUNCE}
    }

    public function check(bool $isValid): void
    {
        ${SAVE}
        if (!$isValid) {
            throw new \\DomainException('invalid');
        }
        ${ANNOUNCE}
    }

    public function report(): void
    {
        ${CREATE}
        try {
            ${FLUSH}
            json_decode('{', flags: JSON_THROW_ON_ERROR);
        } catch (\\JsonException $error) {
            ${ANNOUNCE}

            throw $error;
        }
    }`,
  ),
  ...service(
    'Chores',
    INJECTED,
    `public function plan(): void
    {
        ${SAVE}
        $this->bus->dispatch(new Chore());
    }`,
  ),
  'src/Service/PlanLater.php': php('class PlanLater {}'),
  ...service(
    'DeferredChores',
    INJECTED,
    `public function __invoke(PlanLater $command): void
    {
        ${SAVE}
        $this->bus->dispatch(new Chore(), [new DispatchAfterCurrentBusStamp()]);
    }`,
  ),
  ...service(
    'OnChannel',
    'private EntityManagerInterface $em, private \\PhpAmqpLib\\Channel\\AMQPChannel $channel',
    `public function run(string $queue): void
    {
        ${SAVE}
        $headers = new \\PhpAmqpLib\\Wire\\AMQPTable(['tries' => 3]);
        $this->channel->basic_publish(
            new \\PhpAmqpLib\\Message\\AMQPMessage("bytes\\0\\xff", ['application_headers' => $headers]),
            routing_key: $queue,
        );
    }`,
  ),
  ...service(
    'Notifier',
    'private \\AMQPExchange $exchange',
    `public function notify(Order $order, string $queue): void
    {
        $this->exchange->publish($order->isPaid() ? 'paid' : 'new', $queue);
    }`,
  ),
  ...service(
    'OnExchange',
    'private EntityManagerInterface $em, private Notifier $notifier',
    ['run', 'again']
      .map(
        (name) => `public function ${name}(string $queue): void
    {
        ${SAVE}
        $this->notifier->notify($order, $queue);
    }`,
      )
      .join('\n\n    '),
  ),
  ...service(
    'Courier',
    'private \\PhpAmqpLib\\Connection\\AMQPStreamConnection $rabbit',
    `public function carry(string $queue, array $body): void
    {
        $channel = $this->rabbit->channel();
        $channel->basic_publish(new \\PhpAmqpLib\\Message\\AMQPMessage(json_encode($body)), '', $queue);
        $channel->close();
    }`,
  ),
  ...service(
    'OnCourier',
    'private EntityManagerInterface $em, private Courier $courier',
    `public function run(string $queue): void
    {
        ${SAVE}
        $this->courier->carry($queue, ['b' => 1, 'a' => 2]);
    }`,
  ),
};

/** Announces each updated order after its flush. */
export const collectorFiles = service(
  'Collector',
  'private MessageBusInterface $bus',
  `public string $fault = '1';

    private array $ids = [];

    public function postUpdate($event): void
    {
        $this->ids[] = $event->getObject()->getId();
    }

    /** Sends what was collected. */
    public function postFlush(): void
    {
        if ([] === $this->ids) {
            return;
        }
        [$ids, $this->ids] = [$this->ids, []];
        foreach ($ids as $id) {
            $this->bus->dispatch(new OrderPaid($id));
        }
        json_decode($this->fault, flags: JSON_THROW_ON_ERROR);
    }`,
);
