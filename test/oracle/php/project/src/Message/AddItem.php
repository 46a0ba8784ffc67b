<?php

declare(strict_types=1);

namespace App\Message;

/** Has no route, so it is handled at once. */
final class AddItem
{
    public function __construct(public readonly string $label)
    {
    }
}
