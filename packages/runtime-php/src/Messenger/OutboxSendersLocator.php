<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Scope\LegacySends;
use Outboxify\Bundle\Scope\Scopes;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\Sync\SyncTransport;

/**
 * Decorates `messenger.senders_locator`. Inside a scope, envelopes go to the outbox in place of their transports.
 * Outside one, the send of a stored envelope is watched.
 */
final class OutboxSendersLocator implements SendersLocatorInterface
{
    public function __construct(
        #[Target('outboxSenders')] private SendersLocatorInterface $outboxSenders,
        private Scopes $scopes,
        private LegacySends $legacySends,
        private ?OneWriteSenders $oneWriteSenders = null,
    ) {}

    public function getSenders(Envelope $envelope): iterable
    {
        $capture = $envelope->last(CaptureStamp::class);
        if (
            null === $capture &&
            !$this->scopes->isOpen() &&
            !$this->oneWriteSenders?->isActive() &&
            !$this->legacySends->isWatching($envelope) &&
            !$this->scopes->tracer->isTracing($envelope->getMessage())
        ) {
            return $this->outboxSenders->getSenders($envelope);
        }
        $senders = [];
        foreach ($this->outboxSenders->getSenders($envelope) as $name => $sender) {
            $senders[$name] = $sender;
        }
        if (null !== $capture) {
            return $capture->replace($senders);
        }
        $brokers = array_filter(
            $senders,
            static fn(SenderInterface $sender): bool => !($sender instanceof SyncTransport),
        );
        $names = array_map('strval', array_keys($brokers));
        // A row names `sync://` only if it has no other transport.
        foreach ($brokers ?: ($this->legacySends->isWatching($envelope) ? $senders : []) as $name => $sender) {
            $senders[$name] = CapturingSender::create(
                $sender,
                fn(Envelope $sent): Envelope => match (true) {
                    [] === $names => $this->sendNow($sent, $sender, (string) $name),
                    $this->scopes->isOpen() => $this->scopes->captureSend($sent, $sender, (string) $name, $names),
                    $this->oneWriteSenders?->isActive() => $this->oneWriteSenders->send(
                        $sent,
                        $brokers,
                        (string) $name,
                    ),
                    default => $this->sendNow($sent, $sender, (string) $name),
                },
            );
        }

        return $senders;
    }

    private function sendNow(Envelope $envelope, SenderInterface $sender, string $transport): Envelope
    {
        $tracer = $this->scopes->tracer;
        $traced = $sender instanceof SyncTransport ? null : $tracer->addMessage($envelope->getMessage(), $transport);
        $tracer->linkRow($traced, $envelope);
        $send = fn(): Envelope => $this->legacySends->send($envelope, $sender, $transport);

        return $tracer->send([$traced], $send) ?? $envelope;
    }
}
