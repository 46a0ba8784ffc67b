<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Testing;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\OutboxInterface;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Trace\Tracer;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\MessageBusInterface;

/**
 * An outbox for tests. It needs no database and holds nothing back: what a scope dispatches reaches the test's bus at
 * once.
 */
final class InMemoryOutbox implements OutboxInterface
{
    /** @var list<object> */
    private array $messages = [];

    /** @param MessageBusInterface|null $relayTo gets the envelopes of store() that only the relay would send */
    public function __construct(private ?MessageBusInterface $relayTo = null) {}

    /** @return list<object> the messages that store() and publishThrough() were given */
    public function messages(): array
    {
        return $this->messages;
    }

    public function store(object $message, array $stamps = [], ?string $bus = null, bool $alsoSends = false): Envelope
    {
        $envelope = Envelope::wrap($message, $stamps);
        if (Settings::isLoaded() && null === $envelope->last(Settings::stampClass())) {
            $envelope = $envelope->with(Settings::createStamp(EventId::of($envelope->getMessage())));
        }
        $this->messages[] = $envelope->getMessage();
        if (!$alsoSends) {
            $this->relayTo?->dispatch($envelope);
        }

        return $alsoSends ? self::run([$envelope->getMessage()::class], static fn() => $envelope) : $envelope;
    }

    /** The dispatch that follows reaches the test's bus. */
    public function storeForRelay(object $message, array $stamps = [], ?string $bus = null): Envelope
    {
        return $this->store($message, $stamps, $bus, true);
    }

    /** Takes the options of Outbox::scope(), which change nothing here. */
    public function scope(mixed ...$options): self
    {
        return $this;
    }

    public function quiet(mixed ...$options): self
    {
        return $this;
    }

    public function dualPublish(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        return self::run($messageClasses, $work);
    }

    public function storeOnly(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        return self::run($messageClasses, $work);
    }

    public function publishThrough(string $port, string $method, array $messages): void
    {
        array_push($this->messages, ...array_values($messages));
        self::findPort($port)?->$method(...$messages);
    }

    public function publishWith(string $route, object $client, string $method, mixed ...$arguments): void
    {
        // Through reflection, scalars are converted as they are for a caller without strict types.
        (new \ReflectionFunction(\Closure::fromCallable([$client, $method])))->invokeArgs($arguments);
    }

    public function transactional(
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        return self::run([], $work);
    }

    public function commitSoFar(): void {}

    public function afterCommit(callable $call): void
    {
        $call();
    }

    /** The record tells `outboxify prove` that the handler ran against mocks. */
    private static function run(array $messageClasses, callable $work): mixed
    {
        return (new Tracer())->record($messageClasses, (new ScopeSwitch())->isOff($messageClasses), $work);
    }

    /** The call names only the port's type. The test gave its double to the caller, as a property or an argument. */
    private static function findPort(string $type): ?object
    {
        foreach (debug_backtrace() as $frame) {
            $properties = isset($frame['object']) ? get_mangled_object_vars($frame['object']) : [];
            foreach (array_merge($frame['args'] ?? [], $properties) as $value) {
                if ($value instanceof $type) {
                    return $value;
                }
            }
        }

        return null;
    }
}
