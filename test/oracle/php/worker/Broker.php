<?php

declare(strict_types=1);

namespace Oracle;

use App\Outbox\EventIdStamp;
use Doctrine\DBAL\Connection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;
use Symfony\Contracts\HttpClient\HttpClientInterface;

/** Records the messages. One that is sent in a transaction counts only once that has committed: a rewrite may drop the others. */
final class Broker implements TransportFactoryInterface, TransportInterface
{
    /** @var list<array{step: string, id: ?string}> */
    public array $sent = [];

    public array $uncommitted = [];

    public function __construct(private Connection $connection)
    {
        $GLOBALS['statementObserver'] = function (string $moment, string $sql): void {
            if ('after' === $moment && 'COMMIT' === $sql) {
                array_push($this->sent, ...$this->uncommitted);
            }
            if (('after' === $moment && 'COMMIT' === $sql) || 'ROLLBACK' === $sql) {
                $this->uncommitted = [];
            }
        };
    }

    public function send(Envelope $envelope): Envelope
    {
        $list = $this->connection->isTransactionActive() ? 'uncommitted' : 'sent';
        $this->{$list}[] = ['step' => $envelope->getMessage()->step, 'id' => $envelope->last(EventIdStamp::class)?->getEventId()];

        return $envelope;
    }

    public function httpClient(): HttpClientInterface
    {
        return new class implements HttpClientInterface {
            public function request(string $method, string $url, array $options = []): mixed
            {
                return null;
            }
        };
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        return $this;
    }

    public function supports(string $dsn, array $options): bool
    {
        return 'recording://' === $dsn;
    }

    public function get(): iterable
    {
        return [];
    }

    public function ack(Envelope $envelope): void
    {
    }

    public function reject(Envelope $envelope): void
    {
    }
}
