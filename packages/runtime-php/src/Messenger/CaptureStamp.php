<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal makes Messenger hand an envelope to a closure in place of its transports */
#[Exclude]
final class CaptureStamp implements NonSendableStampInterface
{
    private function __construct(private \Closure $capture) {}

    /** @param \Closure(Envelope, array<array-key, SenderInterface>): void $capture is called once */
    public static function create(\Closure $capture): self
    {
        return new self($capture);
    }

    /**
     * @param array<array-key, SenderInterface> $senders by name
     *
     * @return array<array-key, SenderInterface>
     */
    public function replace(array $senders): array
    {
        $replaced = [];
        foreach ($senders as $name => $sender) {
            $take = function (Envelope $envelope) use ($name, $senders): Envelope {
                if ($name === array_key_last($senders)) {
                    ($this->capture)($envelope->withoutAll(self::class), $senders);
                }

                return $envelope;
            };
            $replaced[$name] = CapturingSender::create($sender, $take);
        }

        return $replaced;
    }
}
