<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Routing;

use Outboxify\Bundle\Relay\RefusedException;
use Outboxify\Bundle\Settings;

/**
 * Repeats stored calls in the relay. With php-amqplib or the AMQP extension, it returns only when RabbitMQ has the
 * message.
 */
final class ConfirmedCalls
{
    private const TIMEOUT_IN_SECONDS = 5;

    /** @var \WeakMap<object, bool> by channel in confirm mode: whether each publish on it has been answered */
    private \WeakMap $channels;

    public function __construct()
    {
        $this->channels = new \WeakMap();
    }

    public function send(object $client, string $method, object $call): void
    {
        $hasChannel = $client instanceof \AMQPExchange || is_a($client, 'OldSound\RabbitMqBundle\RabbitMq\Producer');
        $channel = $hasChannel ? $client->getChannel() : $client;
        $isOfExtension = $channel instanceof \AMQPChannel;
        if (!$isOfExtension && !is_a($channel, 'PhpAmqpLib\Channel\AMQPChannel')) {
            Settings::clientCallClass()::invoke($client, $method, $call->arguments());

            return;
        }
        if (!isset($this->channels[$channel])) {
            $isOfExtension ? $channel->confirmSelect() : $channel->confirm_select();
        } elseif (!$this->channels[$channel]) {
            // A late answer to the last message must not count for this one.
            $this->waitForAnswer($channel);
        }
        $this->channels[$channel] = true;
        Settings::clientCallClass()::invoke($client, $method, $call->arguments());
        if (!$this->waitForAnswer($channel)) {
            throw new RefusedException(RefusedException::NACK);
        }
    }

    /** Returns whether the broker has taken the message. */
    private function waitForAnswer(object $channel): bool
    {
        $this->channels[$channel] = false;
        $isTaken = true;
        $onRefusal = static function () use (&$isTaken): bool {
            return $isTaken = false;
        };
        if ($channel instanceof \AMQPChannel) {
            // The extension goes on waiting until a callback returns false.
            $channel->setReturnCallback(static fn(): bool => true);
            $channel->setConfirmCallback(static fn(): bool => false, $onRefusal);
            $channel->waitForConfirm(self::TIMEOUT_IN_SECONDS);
        } else {
            $channel->set_nack_handler($onRefusal);
            $channel->wait_for_pending_acks_returns(self::TIMEOUT_IN_SECONDS);
        }
        $this->channels[$channel] = true;

        return $isTaken;
    }
}
