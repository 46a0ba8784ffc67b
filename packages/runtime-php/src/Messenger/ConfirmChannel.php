<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * @internal a channel in confirm mode, which takes all publishes of a transport's connection, and so keeps their order.
 *           The transport's own cannot serve: the extension fails to read a message behind an unread confirm.
 */
#[Exclude]
final class ConfirmChannel
{
    /** The extension takes 0 for no limit. */
    private const NO_WAIT_IN_SECONDS = 0.00001;

    private \AMQPChannel $channel;
    private int $lastTag = 0;
    private int $lastAnswered = 0;

    /** @var array<int, \Closure> by delivery tag; each gets null for an ack, or a connection's error */
    private array $awaited = [];

    public function __construct(\AMQPConnection $connection)
    {
        $this->channel = new \AMQPChannel($connection);
        $this->channel->confirmSelect();
        // Messenger ignores the return of a mandatory message. The extension would raise a notice for it.
        $this->channel->setReturnCallback(static fn(): bool => true);
    }

    /** @param list<mixed> $arguments those of AMQPExchange::publish() */
    public function publish(string $exchangeName, array $arguments, ?\Closure $onEnd): void
    {
        $this->settle(0);
        if (!$this->channel->isConnected()) {
            // For this error, Messenger connects again and repeats the publish.
            throw new \AMQPConnectionException('The connection was closed after an earlier message.');
        }
        $exchange = new \AMQPExchange($this->channel);
        $exchange->setName($exchangeName);
        $exchange->publish(...$arguments);
        ++$this->lastTag;
        if (null !== $onEnd) {
            $this->awaited[$this->lastTag] = $onEnd;
        }
    }

    /** Reads the answers that have come, and waits so long for awaited ones. Returns false if some are missing. */
    public function settle(float $seconds): bool
    {
        if ([] === $this->awaited && $this->lastAnswered === $this->lastTag) {
            return true;
        }
        $waits = $seconds > self::NO_WAIT_IN_SECONDS && [] !== $this->awaited;
        $note = function (bool $isAck, int $tag, bool $isMultiple) use ($waits): bool {
            $this->noteAnswer($isAck, $tag, $isMultiple);

            return [] !== $this->awaited || (!$waits && $this->lastAnswered < $this->lastTag);
        };
        try {
            $this->channel->setConfirmCallback(
                static fn(int $tag, bool $isMultiple): bool => $note(true, $tag, $isMultiple),
                static fn(int $tag, bool $isMultiple): bool => $note(false, $tag, $isMultiple),
            );
            $this->channel->waitForConfirm($waits ? $seconds : self::NO_WAIT_IN_SECONDS);
        } catch (\AMQPException $error) {
            if (!SendError::isConfirmTimeout($error)) {
                $this->disconnect($error);
            }
        } finally {
            // A cycle would keep the connection open when Messenger has dropped it.
            $this->channel->setConfirmCallback(null, null);
        }

        return [] === $this->awaited;
    }

    private function noteAnswer(bool $isAck, int $tag, bool $isMultiple): void
    {
        $this->lastAnswered = max($this->lastAnswered, $tag);
        for ($each = $isMultiple ? array_key_first($this->awaited) ?? $tag : $tag; $each <= $tag; ++$each) {
            $onEnd = $this->awaited[$each] ?? null;
            unset($this->awaited[$each]);
            if ($isAck) {
                $onEnd?->__invoke(null);
            }
        }
    }

    /** The wait may have swallowed the broker's closing of either channel, on which a later call would then hang. */
    private function disconnect(\AMQPException $error): void
    {
        [$lost, $this->awaited, $this->lastAnswered] = [$this->awaited, [], $this->lastTag];
        // A closed channel is the fault of one message, and no outage.
        foreach ($error instanceof \AMQPChannelException ? [] : $lost as $onEnd) {
            $onEnd($error);
        }
        try {
            $connection = $this->channel->getConnection();
            $connection->isPersistent() ? $connection->pdisconnect() : $connection->disconnect();
        } catch (\AMQPException) {
            // It is closed already.
        }
    }
}
