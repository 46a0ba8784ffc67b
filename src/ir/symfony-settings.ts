import type { SkippedFile } from '../core/report.js';

/** What a Symfony application's configuration says in production. Class names have no leading backslash. */
export interface SymfonySettings {
  /** Folder of its composer.json. */
  readonly root: string;
  /** The configuration files that were read, in the order in which Symfony loads them. */
  readonly files: readonly string[];
  /** Files that could not be read, with the line. What they configure is unknown. */
  readonly problems: readonly SkippedFile[];
  /** That of all kernels together. */
  readonly messenger: MessengerSettings;
  /** One for each kernel that has a say in `messenger`. */
  readonly routings: readonly KernelRouting[];
  readonly mail: MailSettings;
  /** By service id. Classes that only a `resource:` registers are not listed. */
  readonly services: ReadonlyMap<string, ServiceDefinition>;
  /** Service ids by alias. A key may name an argument: `Symfony\Component\Messenger\MessageBusInterface $eventBus`. */
  readonly aliases: ReadonlyMap<string, string>;
  /** With several kernels: every target of an alias on which they differ. `aliases` has the first. */
  readonly ambiguousAliases: ReadonlyMap<string, readonly string[]>;
  /** `bind` of `_defaults` and of resources, by `$name`, `Type` or `Type $name`. */
  readonly bindings: ReadonlyMap<string, ServiceArgument>;
  /** Tags from `_instanceof` and from autoconfiguration that the project registers, by class, interface or attribute. */
  readonly instanceTags: ReadonlyMap<string, readonly ServiceTag[]>;
  /** Tags on `resource:` entries, by namespace prefix such as `App\Handler\`. `resource` is a glob from the project root. */
  readonly resourceTags: readonly {
    readonly prefix: string;
    readonly resource: string;
    readonly tags: readonly ServiceTag[];
  }[];
  /** Names of the DBAL connections; the default one is first. */
  readonly connections: readonly string[];
  /** Names of the entity managers; the default one is first. */
  readonly entityManagers: readonly string[];
}

export interface MessengerSettings {
  readonly defaultBus: string;
  /** The middleware that each bus lists, such as `doctrine_transaction` or a class. The default bus is always there. */
  readonly buses: ReadonlyMap<string, readonly string[]>;
  /** By bus: the entity manager that its `doctrine_transaction` names, if it names one. */
  readonly transactionManagers: ReadonlyMap<string, string>;
  readonly transports: ReadonlyMap<string, MessengerTransport>;
  /** Transport names by class, interface, namespace wildcard (`App\Message\*`) or `*`. */
  readonly routing: ReadonlyMap<string, readonly string[]>;
}

/** Where one kernel sends its messages. */
export interface KernelRouting extends Pick<MessengerSettings, 'routing' | 'transports'> {
  /** The folder of its application. Null if that is the project's own. */
  readonly folder: string | null;
}

export interface MailSettings {
  /** The `message_bus` of `mailer` and of `notifier`, where one is set. False: it sends at once. */
  readonly buses: ReadonlyMap<string, string | false>;
  /** The channels that the notifier's `channel_policy` names, such as `chat/slack`. */
  readonly channels: readonly string[];
}

export interface MessengerTransport {
  /** `sync` also covers `in-memory://`. `unknown`: the DSN comes from a variable that no committed file sets. */
  readonly kind: 'broker' | 'doctrine' | 'sync' | 'unknown';
  /** Such as `amqp`; null if unknown. Never the whole DSN, which may hold a password. */
  readonly scheme: string | null;
  /** Of `doctrine://`: the connection's name. */
  readonly connection: string | null;
  /** Symfony 8.2's `outbox:` option: the transport that stores the message first. */
  readonly outbox: string | null;
  /** Id of its serializer, or of the default one; null for PHP's own. */
  readonly serializer: string | null;
  /** The topic that its options name, as those of Kafka transports do. */
  readonly topic?: string | undefined;
  /** What its DSN or its options say with `confirm_timeout`. Missing if neither has it. */
  readonly hasConfirms?: boolean | undefined;
  /** It is named as a `failure_transport`. */
  readonly isForFailures: boolean;
}

export interface ServiceDefinition {
  readonly file: string;
  /** The id itself if no class is given. */
  readonly className: string;
  /** By `$name` or position, with the definition's own `bind`. */
  readonly arguments: ReadonlyMap<string | number, ServiceArgument>;
  readonly tags: readonly ServiceTag[];
  readonly decorates: string | null;
  readonly isAutowired: boolean;
}

export type ServiceArgument =
  | { readonly kind: 'service'; readonly id: string }
  | { readonly kind: 'tagged'; readonly tag: string }
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'other' };

export interface ServiceTag {
  readonly name: string;
  /** Such as `event`, `method`, `bus`, `handles`, `entity`. */
  readonly attributes: Readonly<Record<string, string>>;
}
