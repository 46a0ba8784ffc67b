<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\Connection;

/** A connection that publishes many messages, and only then waits for their confirms. Its channel keeps the order. */
#[Exclude]
final class AmqpPipeline
{
    public bool $isBroken = false;
    public \AMQPChannel $channel;

    private int $lastTag = 0;

    /** @var array<int, string> the keys of the unanswered messages, by delivery tag */
    private array $outstanding = [];

    private function __construct(public Connection $connection)
    {
        $this->channel = $connection->channel();
        $this->channel->confirmSelect();
    }

    /** @param Connection $connection one without `confirm_timeout` */
    public static function open(Connection $connection): self
    {
        return new self($connection);
    }

    /**
     * Never throws. It stops at the first error, which a send of that message alone will show again.
     *
     * @param iterable<string, \Closure> $sends each publishes one message on this connection
     *
     * @return array<string, bool|null> for each that it began: true after an ack, false after a nack, else null
     */
    public function sendAll(iterable $sends, float $timeoutInSeconds): array
    {
        $answers = [];
        try {
            foreach ($sends as $key => $send) {
                $answers[$key] = null;
                $send();
                // Messenger repeats a send on a new channel if the connection breaks.
                if ($this->channel !== $this->connection->channel()) {
                    $this->isBroken = true;
                    break;
                }
                $this->outstanding[++$this->lastTag] = $key;
            }
        } catch (\Throwable) {
            $this->isBroken = true;
        }

        return $this->awaitAnswers($timeoutInSeconds) + $answers;
    }

    /** @return array<string, bool> */
    private function awaitAnswers(float $timeoutInSeconds): array
    {
        [$answers, $outstanding, $this->outstanding] = [[], $this->outstanding, []];
        $note = static function (bool $isAck, int $tag, bool $isMultiple) use (&$answers, &$outstanding): bool {
            foreach ($outstanding as $each => $key) {
                if ($each === $tag || ($isMultiple && $each < $tag)) {
                    $answers[$key] = $isAck;
                    unset($outstanding[$each]);
                }
            }

            return [] !== $outstanding;
        };
        try {
            $this->channel->setConfirmCallback(
                static fn(int $tag, bool $isMultiple): bool => $note(true, $tag, $isMultiple),
                static fn(int $tag, bool $isMultiple): bool => $note(false, $tag, $isMultiple),
            );
            if ([] !== $outstanding) {
                $this->channel->waitForConfirm($timeoutInSeconds);
            }
        } catch (\Throwable) {
            // The answers that have come still count.
        }
        $this->isBroken = $this->isBroken || [] !== $outstanding;

        return $answers;
    }
}
