<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;
use Symfony\Component\Messenger\Stamp\ErrorDetailsStamp;
use Symfony\Component\Messenger\Stamp\RedeliveryStamp;

/** @internal sends a copy that meets a claim back to its transport, without using up one of its retries */
final class PutOffCopies implements EventSubscriberInterface
{
    /** Queued messages carry these words in their error, so they must stay. */
    private const ENDING = 'This copy is put off.';

    public static function getSubscribedEvents(): array
    {
        return [WorkerMessageReceivedEvent::class => ['refundRetry', 1024]];
    }

    /** Messenger retries this exception whatever `max_retries` is, but counts that retry. */
    public static function createError(string $consumer, string $eventId): RecoverableMessageHandlingException
    {
        return new RecoverableMessageHandlingException(
            sprintf('Another process is still handling %s for "%s". %s', $eventId, $consumer, self::ENDING),
        );
    }

    public function refundRetry(WorkerMessageReceivedEvent $event): void
    {
        $envelope = $event->getEnvelope();
        $retries = RedeliveryStamp::getRetryCountFromEnvelope($envelope);
        $lastError = $envelope->last(ErrorDetailsStamp::class)?->getExceptionMessage() ?? '';
        if ($retries > 0 && str_ends_with($lastError, self::ENDING)) {
            $event->addStamps(new RedeliveryStamp($retries - 1));
        }
    }
}
