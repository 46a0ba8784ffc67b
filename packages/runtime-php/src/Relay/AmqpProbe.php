<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Messenger\SendError;
use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Exception\TransportException;

/**
 * Finds out whether RabbitMQ takes messages, without risking a copy of one. During a memory or disk alarm it stops
 * reading a connection at its first publish, and takes that message when the alarm ends, even if the client has gone:
 * https://www.rabbitmq.com/docs/alarms. The probe is a message that no queue gets, on a connection of its own.
 */
#[Exclude]
final class AmqpProbe
{
    /** For so long after a confirm, the broker is taken to work. */
    private const TRUST_IN_SECONDS = 1;

    /** A connection may die silently, so its probe is replaced. The broker keeps each socket until the alarm ends. */
    private const MIN_LIFETIME_IN_SECONDS = 15;
    private const MAX_LIFETIME_IN_SECONDS = 120;

    /** The extension takes 0 for no limit. */
    private const NO_WAIT_IN_SECONDS = 0.001;
    private const CLOSE_TIMEOUT_IN_SECONDS = 0.1;

    /** The channel of the probe that has no answer yet. */
    private ?\AMQPChannel $channel = null;

    private float $confirmedAt = -\INF;
    private ?float $silentSince = null;
    private float $replaceAt = 0;

    public function noteConfirm(): void
    {
        [$this->confirmedAt, $this->silentSince] = [Outages::now(), null];
    }

    /** Records that a publish has got no answer. Its connection can then be dropped without waiting for the broker. */
    public function noteSilence(\AMQPChannel $channel): void
    {
        $this->silentSince ??= Outages::now();
        try {
            $channel->getConnection()->setRpcTimeout(self::CLOSE_TIMEOUT_IN_SECONDS);
        } catch (\Throwable) {
            // It is closed already, or the extension is older than 1.10.
        }
    }

    /**
     * Throws while the broker blocks its publishers. It waits only until it knows of that.
     *
     * @param \Closure(): \AMQPChannel $connect
     * @param bool                     $isOverdue another process may have sent the next message without an answer
     */
    public function assertUnblocked(\Closure $connect, bool $isOverdue, float $waitInSeconds): void
    {
        $isTrusted = !$isOverdue || Outages::now() < $this->confirmedAt + self::TRUST_IN_SECONDS;
        if (null === $this->silentSince && $isTrusted) {
            return;
        }
        $isSilent = null !== $this->channel && $this->isSilent(self::NO_WAIT_IN_SECONDS);
        // Whatever has ended an earlier probe, it may have happened long ago.
        if (!$isSilent || Outages::now() >= $this->replaceAt) {
            $this->channel = null;
            $this->publish($connect());
            $isSilent = $this->isSilent($isSilent ? self::NO_WAIT_IN_SECONDS : $waitInSeconds);
        }
        if ($isSilent) {
            throw new TransportException('RabbitMQ confirms no message, as during a memory or disk alarm.');
        }
        $this->channel = null;
        $this->noteConfirm();
    }

    private function publish(\AMQPChannel $channel): void
    {
        $channel->confirmSelect();
        $channel->setConfirmCallback(static fn(): bool => false, static fn(): bool => false);
        // A message without a body would be complete before the broker blocks.
        (new \AMQPExchange($channel))->publish('outbox probe', '');
        $this->noteSilence($this->channel = $channel);
        $lifetime = min(self::MAX_LIFETIME_IN_SECONDS, Outages::now() - $this->silentSince);
        $this->replaceAt = Outages::now() + max(self::MIN_LIFETIME_IN_SECONDS, $lifetime);
    }

    private function isSilent(float $waitInSeconds): bool
    {
        try {
            $this->channel->waitForConfirm($waitInSeconds);

            return false;
        } catch (\AMQPException $error) {
            // A refusal of access to the default exchange is an answer too.
            return SendError::isConfirmTimeout($error);
        }
    }
}
