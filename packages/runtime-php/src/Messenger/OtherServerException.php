<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

/** A row was stored for another broker than this process has, as in staging on a copy of production's database. */
final class OtherServerException extends \RuntimeException
{
    /** What the row says about its servers. */
    public string $description = '';

    public static function create(string $description, string $meant, string $own): self
    {
        $alias = explode(',', $meant)[0] . '=' . explode(',', $own)[0];
        $error = new self(
            "The messages for $meant stay in the outbox, since this process sends to $own. " .
                "If both are one server, set OUTBOX_SAME_SERVERS=$alias.",
        );
        $error->description = $description;

        return $error;
    }
}
