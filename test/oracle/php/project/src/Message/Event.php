<?php

declare(strict_types=1);

namespace App\Message;

abstract class Event
{
    public string $note = '';

    /** @param string|null $about the label of the row that it reports */
    public function __construct(public readonly string $step, public readonly ?string $about, public readonly ?int $itemId = null)
    {
    }

    public static function create(string $step, ?string $about, ?int $itemId = null): static
    {
        return new static($step, $about, $itemId);
    }
}
