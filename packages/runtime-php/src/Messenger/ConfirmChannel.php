<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * @internal a channel in confirm mode, beside a transport's own and on its connection. The own one cannot serve: that
 *           mode never ends, and the extension fails to read a message behind a confirm that nobody has waited for.
 */
#[Exclude]
final class ConfirmChannel
{
    /** The extension takes 0 for no limit. */
    private const NO_WAIT_IN_SECONDS = 0.00001;

    /** Whether the own channel has had a message that this one could overtake. */
    public bool $followsOwn = false;

    private ?\AMQPChannel $channel = null;
    private int $lastTag = 0;

    /** @var array<int, \Closure|null> by delivery tag; each gets null for an ack, or a connection's error */
    private array $outstanding = [];

    /** @param list<mixed> $arguments those of AMQPExchange::publish() */
    public function publish(\AMQPChannel $own, string $exchangeName, array $arguments, ?\Closure $onEnd): void
    {
        if ($this->followsOwn) {
            self::awaitRouting($own);
            $this->followsOwn = false;
        }
        if (true !== $this->channel?->isConnected()) {
            $channel = new \AMQPChannel($own->getConnection());
            $channel->confirmSelect();
            // Messenger ignores the return of a mandatory message. The extension would raise a notice for it.
            $channel->setReturnCallback(static fn(): bool => true);
            [$this->channel, $this->lastTag, $this->outstanding] = [$channel, 0, []];
        }
        $exchange = new \AMQPExchange($this->channel);
        $exchange->setName($exchangeName);
        $exchange->publish(...$arguments);
        $this->outstanding[++$this->lastTag] = $onEnd;
    }

    /** Reads the broker's answers. Returns false if some are still to come after that time. Never throws. */
    public function settle(float $seconds): bool
    {
        if ([] === $this->outstanding) {
            return true;
        }
        try {
            $this->channel->setConfirmCallback(
                fn(int $tag, bool $isMultiple): bool => $this->noteAnswer($tag, $isMultiple, true),
                fn(int $tag, bool $isMultiple): bool => $this->noteAnswer($tag, $isMultiple, false),
            );
            $this->channel->waitForConfirm(max($seconds, self::NO_WAIT_IN_SECONDS));
        } catch (\AMQPException $error) {
            if (!SendError::isConfirmTimeout($error)) {
                $this->disconnect($error);
            }
        } finally {
            // A cycle would keep the connection open when Messenger has dropped it.
            $this->channel?->setConfirmCallback(null, null);
        }

        return [] === $this->outstanding;
    }

    private function noteAnswer(int $tag, bool $isMultiple, bool $isTaken): bool
    {
        for ($each = $isMultiple ? array_key_first($this->outstanding) ?? $tag : $tag; $each <= $tag; ++$each) {
            $onEnd = $this->outstanding[$each] ?? null;
            unset($this->outstanding[$each]);
            if ($isTaken) {
                $onEnd?->__invoke(null);
            }
        }

        return [] !== $this->outstanding;
    }

    /** The wait may have swallowed the broker's closing of either channel, on which a later call would then hang. */
    private function disconnect(\AMQPException $error): void
    {
        [$connection, $lost] = [$this->channel->getConnection(), array_filter($this->outstanding)];
        [$this->channel, $this->outstanding] = [null, []];
        // A closed channel is the fault of one message, and no outage.
        foreach ($error instanceof \AMQPChannelException ? [] : $lost as $onEnd) {
            $onEnd($error);
        }
        try {
            $connection->isPersistent() ? $connection->pdisconnect() : $connection->disconnect();
        } catch (\AMQPException) {
            // It is closed already.
        }
    }

    /** A channel works in order, so its answer to any request follows the routing of its messages. */
    private static function awaitRouting(\AMQPChannel $own): void
    {
        try {
            $own->setPrefetchCount($own->getPrefetchCount());
        } catch (\AMQPException) {
            // The broker has closed it over an earlier message, which says nothing of the next.
        }
    }
}
