import { oncePerText } from '../../../core/memo.js';
import { external, type ExternalValue } from '../../domain/values.js';

/** The PHP library classes that the Symfony model knows, grouped by role. `libraryValue` uses the first class of each group. */
const TYPES = {
  'entity-manager': [
    'Doctrine\\ORM\\EntityManagerInterface',
    'Doctrine\\ORM\\EntityManager',
    'Doctrine\\ORM\\Decorator\\EntityManagerDecorator',
    'Doctrine\\Persistence\\ObjectManager',
    'Doctrine\\Common\\Persistence\\ObjectManager',
  ],
  registry: [
    'Doctrine\\Persistence\\ManagerRegistry',
    'Doctrine\\Common\\Persistence\\ManagerRegistry',
    'Doctrine\\Bundle\\DoctrineBundle\\Registry',
    'Symfony\\Bridge\\Doctrine\\ManagerRegistry',
    'Symfony\\Bridge\\Doctrine\\RegistryInterface',
  ],
  repository: [
    'Doctrine\\ORM\\EntityRepository',
    'Doctrine\\Persistence\\ObjectRepository',
    'Doctrine\\Bundle\\DoctrineBundle\\Repository\\ServiceEntityRepository',
  ],
  connection: ['Doctrine\\DBAL\\Connection', 'Doctrine\\DBAL\\Driver\\Connection'],
  query: [
    'Doctrine\\ORM\\Query',
    'Doctrine\\ORM\\AbstractQuery',
    'Doctrine\\ORM\\NativeQuery',
    'Doctrine\\ORM\\QueryBuilder',
    'Doctrine\\DBAL\\Query\\QueryBuilder',
    'Doctrine\\DBAL\\Statement',
  ],
  result: ['Doctrine\\DBAL\\Result'],
  'api-processor': [
    'ApiPlatform\\State\\ProcessorInterface',
    'ApiPlatform\\Doctrine\\Common\\State\\PersistProcessor',
    'ApiPlatform\\Doctrine\\Common\\State\\RemoveProcessor',
    'ApiPlatform\\Core\\DataPersister\\DataPersisterInterface',
    'ApiPlatform\\Core\\DataPersister\\ContextAwareDataPersisterInterface',
    'ApiPlatform\\GraphQl\\Resolver\\Stage\\WriteStageInterface',
    'ApiPlatform\\Core\\GraphQl\\Resolver\\Stage\\WriteStageInterface',
  ],
  workflow: [
    'Symfony\\Component\\Workflow\\WorkflowInterface',
    'Symfony\\Component\\Workflow\\Workflow',
    'Symfony\\Component\\Workflow\\StateMachine',
  ],
  bus: [
    'Symfony\\Component\\Messenger\\MessageBusInterface',
    'Symfony\\Component\\Messenger\\MessageBus',
    'Symfony\\Component\\Messenger\\RoutableMessageBus',
  ],
  envelope: ['Symfony\\Component\\Messenger\\Envelope'],
  transport: [
    'Symfony\\Component\\Messenger\\Transport\\TransportInterface',
    'Symfony\\Component\\Messenger\\Transport\\Sender\\SenderInterface',
  ],
  mailer: [
    'Symfony\\Component\\Mailer\\MailerInterface',
    'Sylius\\Component\\Mailer\\Sender\\SenderInterface',
    'FOS\\UserBundle\\Mailer\\MailerInterface',
  ],
  notifier: ['Symfony\\Component\\Notifier\\NotifierInterface'],
  chatter: ['Symfony\\Component\\Notifier\\ChatterInterface'],
  texter: ['Symfony\\Component\\Notifier\\TexterInterface'],
  notification: ['Symfony\\Component\\Notifier\\Notification\\Notification'],
  'event-dispatcher': [
    'Symfony\\Contracts\\EventDispatcher\\EventDispatcherInterface',
    'Symfony\\Component\\EventDispatcher\\EventDispatcherInterface',
    'Symfony\\Component\\EventDispatcher\\EventDispatcher',
    'Psr\\EventDispatcher\\EventDispatcherInterface',
  ],
  container: [
    'Psr\\Container\\ContainerInterface',
    'Symfony\\Component\\DependencyInjection\\ContainerInterface',
    'Symfony\\Component\\DependencyInjection\\ServiceLocator',
  ],
  controller: [
    'Symfony\\Bundle\\FrameworkBundle\\Controller\\AbstractController',
    'EasyCorp\\Bundle\\EasyAdminBundle\\Controller\\AbstractCrudController',
    'EasyCorp\\Bundle\\EasyAdminBundle\\Controller\\AbstractDashboardController',
    'EasyCorp\\Bundle\\EasyAdminBundle\\Controller\\EasyAdminController',
    'Sonata\\AdminBundle\\Controller\\CRUDController',
    'Sylius\\Bundle\\ResourceBundle\\Controller\\ResourceController',
  ],
  'amqplib-connection': [
    'PhpAmqpLib\\Connection\\AbstractConnection',
    'PhpAmqpLib\\Connection\\AMQPStreamConnection',
    'PhpAmqpLib\\Connection\\AMQPSSLConnection',
    'PhpAmqpLib\\Connection\\AMQPSocketConnection',
    'PhpAmqpLib\\Connection\\AMQPLazyConnection',
  ],
  'amqplib-channel': ['PhpAmqpLib\\Channel\\AMQPChannel', 'PhpAmqpLib\\Channel\\AbstractChannel'],
  'amqplib-producer': [
    'OldSound\\RabbitMqBundle\\RabbitMq\\ProducerInterface',
    'OldSound\\RabbitMqBundle\\RabbitMq\\Producer',
  ],
  'amqp-exchange': ['AMQPExchange'],
  'enqueue-client': [
    'Enqueue\\Client\\ProducerInterface',
    'Enqueue\\Client\\Producer',
    'Enqueue\\Client\\SpoolProducer',
  ],
  'enqueue-context': ['Interop\\Queue\\Context', 'Interop\\Amqp\\AmqpContext'],
  'enqueue-producer': ['Interop\\Queue\\Producer', 'Interop\\Amqp\\AmqpProducer'],
  redis: ['Redis', 'RedisCluster', 'Predis\\Client', 'Predis\\ClientInterface'],
} as const;

export type LibraryType = keyof typeof TYPES;

/** Returns the modelled type of a library class, or null. */
export const libraryTypeOf = oncePerText(
  (name): LibraryType | null =>
    (Object.keys(TYPES) as LibraryType[]).find((type) => (TYPES[type] as readonly string[]).includes(name)) ?? null,
);

/** Returns an abstract value for an object of a library type. `more` adds details, such as a query's SQL. */
export function libraryValue(type: LibraryType, more: Parameters<typeof external>[2] = {}): ExternalValue {
  return external(TYPES[type][0], TYPES[type][0], more);
}

export type MailSender = Extract<LibraryType, 'mailer' | 'notifier' | 'chatter' | 'texter'>;

export function isMailSender(type: LibraryType | null): type is MailSender {
  return type === 'mailer' || type === 'notifier' || type === 'chatter' || type === 'texter';
}
