<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Psr\Container\ContainerInterface;
use Psr\Log\LoggerInterface;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\StackMiddleware;
use Symfony\Component\Messenger\Stamp\DeduplicateStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;

/**
 * From Symfony 7.3, a dispatch with a DeduplicateStamp takes a lock that only the message's receipt releases. Until
 * then Messenger drops every message with that key, so the lock of a message that is rolled back has to be released
 * here.
 */
final class DeduplicationLocks
{
    public function __construct(
        #[Target('outboxDeduplication')] private ?ContainerInterface $outboxDeduplication = null,
        private ?LoggerInterface $logger = null,
    ) {}

    public static function areTakenBy(Envelope $envelope): bool
    {
        return isset($envelope->all()[DeduplicateStamp::class]);
    }

    public function release(Envelope $envelope): void
    {
        try {
            if ($this->outboxDeduplication?->has('middleware')) {
                // Only the middleware knows the lock's store. With an empty stack, no handler gets the message.
                $this->outboxDeduplication
                    ->get('middleware')
                    ->handle($envelope->with(new ReceivedStamp('outbox')), new StackMiddleware());
            }
        } catch (\Throwable $error) {
            $this->logger?->error('Could not release the deduplication lock of {class} after a rollback: {error}', [
                'class' => get_debug_type($envelope->getMessage()),
                'error' => SendError::describe($error),
            ]);
        }
    }
}
