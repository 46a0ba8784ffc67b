<?php

declare(strict_types=1);

namespace Oracle;

/** Stands for the clients of packages that the tests do not install. The first argument of a call is its label, or has it in `to`. */
final class Client
{
    public const TYPES = [
        'Symfony\Component\Mailer\MailerInterface',
        'Symfony\Component\Notifier\TexterInterface',
        'Symfony\Component\Mercure\HubInterface',
        'Psr\SimpleCache\CacheInterface',
        'Elastica\SearchableInterface',
        'DataDog\DogStatsd',
    ];

    public function __construct(private Recorder $recorder)
    {
    }

    public function __call(string $method, array $arguments): bool
    {
        if ('has' !== $method && 'increment' !== $method) {
            $this->recorder->call(\is_object($arguments[0]) ? $arguments[0]->to : $arguments[0]);
        }

        return true;
    }
}
