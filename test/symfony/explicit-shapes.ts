// A service with a method for each shape of the explicit form. Each saves one order, and dispatches what it says.
import { base, edited, FLUSH, php } from './rules.js';

const CREATE = '$order = new Order();';
const PERSIST = `${CREATE}\n$this->em->persist($order);`;
const PAID = '$this->bus->dispatch(new OrderPaid($order->getId()));';

export const shapes: readonly { readonly name: string; readonly messages: number; readonly body: string }[] = [
  { name: 'plain', messages: 1, body: `${PERSIST}\n${FLUSH}\n${PAID}` },
  {
    name: 'aggregate',
    messages: 2,
    body: `${CREATE}
$order->place();
$this->orders->save($order);
foreach ($order->releaseEvents() as $event) {
    $this->bus->dispatch($event);
}`,
  },
  {
    name: 'wrapper',
    messages: 1,
    body: `${PERSIST}\n${FLUSH}\n$this->announcer->announce(new OrderPaid($order->getId()));`,
  },
  {
    name: 'closure',
    messages: 1,
    body: `$order = $this->em->wrapInTransaction(function (): Order {
    ${CREATE}
    $this->em->persist($order);

    return $order;
});
${PAID}`,
  },
  {
    name: 'manual',
    messages: 1,
    body: `$this->em->beginTransaction();
try {
    ${PERSIST.replace('\n', '\n    ')}
    ${FLUSH}
    $this->em->commit();
} catch (\\Throwable $error) {
    $this->em->getConnection()->isTransactionActive() && $this->em->rollback();

    throw $error;
}
${PAID}`,
  },
  {
    name: 'condition',
    messages: 2,
    body: `${PERSIST}
${FLUSH}
${PAID}
if ($isLarge) {
    $this->bus->dispatch(new OrderPlaced($order->getId()));
}`,
  },
  {
    name: '__invoke',
    messages: 2,
    body: `${PERSIST}\n${FLUSH}\n${PAID}\n$this->bus->dispatch(new OrderPlaced(1), [new TransportMessageIdStamp(1)]);`,
  },
];

const indent = (text: string): string => text.replace(/^(?=.)/gm, '        ');

export const LOOP_SIZE = 4_000;
const loops = ['explicit', 'captured'].map((form) => ({
  name: `${form}Loop`,
  body: `$ids = range(1, ${LOOP_SIZE});\n${PERSIST}\n${FLUSH}\nforeach ($ids as $id) {\n    $this->bus->dispatch(new OrderPaid($id));\n}`,
}));

const methods = [...shapes, ...loops].map(({ name, body }) => {
  const head =
    name === '__invoke'
      ? 'public function __invoke(\\App\\Message\\PayOrder $command)'
      : `public function ${name}(bool $isLarge = true)`;
  return `    ${head}: void\n    {\n${indent(body)}\n    }`;
});

const PARAMETERS = 'private EntityManagerInterface $em, private MessageBusInterface $bus';

/** `Till.__invoke` handles `PayOrder` under `doctrine_transaction`. */
export const tillFiles: Readonly<Record<string, string>> = {
  ...base,
  // The classes that it configures are not part of this application.
  'config/services.yaml': (base['config/services.yaml'] ?? '').replace(/^ {4}App\\Service[^]*/m, ''),
  ...edited(
    'src/Entity/Order.php',
    'public function pay()',
    `private array $events = [];

    public function place(): void
    {
        $this->events[] = new \\App\\Message\\OrderPlaced(1);
        $this->events[] = new \\App\\Message\\OrderPaid(1);
    }

    public function releaseEvents(): array
    {
        $events = $this->events;
        $this->events = [];

        return $events;
    }

    public function pay()`,
  ),
  'src/Service/Till.php': php(`#[AsMessageHandler(bus: 'command.bus')]
class Till
{
    public function __construct(${PARAMETERS}, private Orders $orders, private Announcer $announcer)
    {
    }

${methods.join('\n\n')}
}`),
  'src/Service/Orders.php': php(`class Orders
{
    public function __construct(private EntityManagerInterface $em)
    {
    }

    public function save(Order $order): void
    {
        $this->em->persist($order);
        ${FLUSH}
    }
}`),
  'src/Service/Announcer.php': php(`class Announcer
{
    public function __construct(private MessageBusInterface $bus, public MessageBusInterface $commandBus)
    {
    }

    public function announce(OrderEvent $event): void
    {
        $this->bus->dispatch($event);
    }
}`),
};

/** It counts the flushes in a global. */
export const flushListener: Readonly<Record<string, string>> = {
  'src/Service/FlushCount.php':
    php(`#[\\Symfony\\Component\\DependencyInjection\\Attribute\\Autoconfigure(tags: [['doctrine.event_listener' => ['event' => 'onFlush']]])]
class FlushCount
{
    public function onFlush(): void
    {
        $GLOBALS['flushes'] = ($GLOBALS['flushes'] ?? 0) + 1;
    }
}`),
};
