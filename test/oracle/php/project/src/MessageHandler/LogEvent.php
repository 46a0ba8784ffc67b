<?php

declare(strict_types=1);

namespace App\MessageHandler;

use App\Message\Event;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;

/** Without a consumer of its messages, each rewrite would ask for one. */
#[AsMessageHandler]
final class LogEvent
{
    public function __construct(private LoggerInterface $logger)
    {
    }

    public function __invoke(Event $event): void
    {
        $this->logger->info($event->step);
    }
}
