<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

/** @internal reads the error of a failed send. The classes that it names need not be installed */
final class SendError
{
    private const MAX_LENGTH = 300;
    private const STATEMENT_FOLLOWS = "An exception occurred while executing '";

    /** ACCESS_REFUSED and PRECONDITION_FAILED. */
    private const AMQP_REJECTIONS = [403, 406];

    /** Whether the broker has answered, and waiting would not change its answer. Messenger wraps these like outages. */
    public static function isRejection(\Throwable $error): bool
    {
        $isRejection = match (true) {
            is_a($error, 'AsyncAws\Core\Exception\Http\ClientException') => !self::isThrottling($error),
            $error instanceof \AMQPException => \in_array($error->getCode(), self::AMQP_REJECTIONS, true),
            default => self::isNack($error),
        };

        return $isRejection || (null !== $error->getPrevious() && self::isRejection($error->getPrevious()));
    }

    /** Whether there was no connection, so that the message cannot be at fault. */
    public static function isUnreachable(\Throwable $error): bool
    {
        return str_starts_with($error->getMessage(), 'Could not connect to the AMQP server') ||
            is_a($error, 'AsyncAws\Core\Exception\Http\NetworkException');
    }

    /** The extension gives the timeout of a confirm neither a class nor a code of its own. */
    public static function isConfirmTimeout(\Throwable $error): bool
    {
        return str_contains($error->getMessage(), 'Wait timeout exceed');
    }

    /** Returns the error for a log. Clients quote the message after their first line, or as a statement's values. */
    public static function describe(\Throwable $error): string
    {
        // DBAL 2 begins with the statement, and the driver's error has only the reason.
        if (null !== $error->getPrevious() && str_starts_with($error->getMessage(), self::STATEMENT_FOLLOWS)) {
            return self::describe($error->getPrevious());
        }
        [$line] = preg_split('/[\r\n]| with params /', ltrim($error->getMessage()), 2);

        return substr(self::withoutPasswords($line), 0, self::MAX_LENGTH);
    }

    /**
     * Shortens the messages of an error and of its causes as for a log, and returns it. The application may log it, and
     * needs its class to retry after a deadlock.
     */
    public static function withoutValues(\Throwable $error): \Throwable
    {
        $message = new \ReflectionProperty(\Exception::class, 'message');
        if (\PHP_VERSION_ID < 80100) {
            $message->setAccessible(true);
        }
        for ($each = $error; $each instanceof \Exception; $each = $each->getPrevious()) {
            $message->setValue($each, self::describe($each));
        }

        return $error;
    }

    private static function withoutPasswords(string $text): string
    {
        return preg_replace(
            ['~(?<=://)\S*@~', '/((?:password|auth|secret|secret_key|token)["\']?\s*[=:]\s*)("[^"]*"|[^\s&,;]+)/i'],
            ['***@', '$1***'],
            $text,
        ) ?? '';
    }

    /** Messenger gives a nack neither a class nor a code. */
    private static function isNack(\Throwable $error): bool
    {
        return str_starts_with($error->getMessage(), 'Message publication failed due to a negative acknowledgment');
    }

    /** AWS also throttles with the statuses 400 and 403. */
    private static function isThrottling(\Throwable $error): bool
    {
        return \in_array($error->getCode(), [408, 429], true) ||
            1 === preg_match('/Throttl|RequestLimitExceeded|RequestTimeout/', (string) $error->getAwsCode());
    }
}
