<?php

declare(strict_types=1);

namespace App\Outbox;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** The arguments of a publish that does not go through Messenger. Stored rows name this class, so keep its name. */
#[Exclude]
final class ClientCall
{
    // These classes need not be installed.
    private const MESSAGE = 'PhpAmqpLib\Message\AMQPMessage';
    private const TABLE = 'PhpAmqpLib\Wire\AMQPTable';

    /** By client: the defaults of the arguments between the body and the message's properties. */
    private const BEFORE_PROPERTIES = [
        'AMQPExchange' => [1 => null, 2 => 0],
        'OldSound\RabbitMqBundle\RabbitMq\ProducerInterface' => [1 => null],
    ];

    /** @param list<array-key> $messageKeys the arguments that stand for an AMQPMessage */
    private function __construct(private array $arguments, private array $messageKeys) {}

    /** An AMQP message without a `message_id` gets the event id, so that a consumer can tell a copy. */
    public static function create(object $client, array $arguments, string $eventId): self
    {
        $id = ['message_id' => $eventId];
        $messageKeys = array_keys(
            array_filter($arguments, static fn(mixed $value): bool => is_a($value, self::MESSAGE)),
        );
        foreach ($messageKeys as $key) {
            $properties = $arguments[$key]->get_properties() + $id;
            $table = is_a($properties['application_headers'] ?? null, self::TABLE)
                ? $properties['application_headers']
                : null;
            // A table also knows the AMQP type of each value.
            $arguments[$key] = [
                $arguments[$key]->getBody(),
                ($table ? ['application_headers' => serialize($table)] : []) + $properties,
            ];
        }
        foreach (self::BEFORE_PROPERTIES as $class => $defaults) {
            if ($client instanceof $class && array_values($arguments) === $arguments) {
                $arguments += self::defaultsOf($client, $defaults);
                $arguments[\count($defaults) + 1] = ($arguments[\count($defaults) + 1] ?? []) + $id;
            }
        }

        return new self($arguments, $messageKeys);
    }

    /** Through reflection, scalars are converted as they are for a caller without strict types. */
    public static function invoke(object $client, string $method, array $arguments): void
    {
        (new \ReflectionFunction(\Closure::fromCallable([$client, $method])))->invokeArgs($arguments);
    }

    public function arguments(): array
    {
        $arguments = $this->arguments;
        foreach ($this->messageKeys as $key) {
            [$body, $properties] = $arguments[$key];
            if (\is_string($properties['application_headers'] ?? null)) {
                $allowed = [self::TABLE, 'PhpAmqpLib\Wire\AMQPArray', 'PhpAmqpLib\Wire\AMQPDecimal'];
                $properties['application_headers'] = unserialize($properties['application_headers'], [
                    'allowed_classes' => $allowed,
                ]);
            }
            $class = self::MESSAGE;
            $arguments[$key] = new $class($body, $properties);
        }

        return $arguments;
    }

    /** The defaults differ between versions, and an older extension does not declare them. */
    private static function defaultsOf(object $client, array $defaults): array
    {
        foreach (
            array_intersect_key((new \ReflectionMethod($client, 'publish'))->getParameters(), $defaults)
            as $position => $parameter
        ) {
            $defaults[$position] = $parameter->isDefaultValueAvailable()
                ? $parameter->getDefaultValue()
                : $defaults[$position];
        }

        return $defaults;
    }
}
