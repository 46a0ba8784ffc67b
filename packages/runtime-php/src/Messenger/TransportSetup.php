<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\AsTaggedItem;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/**
 * @internal watches the serializer and the publishes of Messenger's own transports, and leaves the rest to their real
 *           factory. Only a factory sees the DSN of this environment.
 */
#[AsTaggedItem(priority: 1000)]
final class TransportSetup implements TransportFactoryInterface
{
    /** Another transport might test the class of its serializer. */
    private const OWN_DSN = '~^(?:amqps?|doctrine|rediss?|valkeys?|sqs|beanstalkd):|^https://sqs\.~';

    private bool $isDelegating = false;

    /** @param TransportFactoryInterface|null $outboxFactory asks every factory in turn, this one too */
    public function __construct(
        #[Target('outboxFactory')] private ?TransportFactoryInterface $outboxFactory = null,
        private ?DirectConfirms $confirms = null,
    ) {}

    public function supports(string $dsn, array $options): bool
    {
        return null !== $this->outboxFactory && !$this->isDelegating && 1 === preg_match(self::OWN_DSN, $dsn);
    }

    public function createTransport(
        #[\SensitiveParameter] string $dsn,
        array $options,
        SerializerInterface $serializer,
    ): TransportInterface {
        $this->isDelegating = true;
        try {
            $transport = $this->outboxFactory->createTransport($dsn, $options, ReceivedBodies::watch($serializer));
            $this->confirms?->attach($transport);

            return $transport;
        } finally {
            $this->isDelegating = false;
        }
    }
}
