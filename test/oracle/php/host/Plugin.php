<?php

declare(strict_types=1);

namespace Oracle;

use Doctrine\DBAL\Connection;

/** Stands for a package that outboxify does not know, and that writes through the project's connection. */
final class Plugin
{
    public const TYPE = 'Acme\Audit\Journal';

    public function __construct(private Connection $connection, private Recorder $recorder)
    {
    }

    public function record(string $label): void
    {
        $this->connection->insert('item', ['label' => "unseen $label"]);
    }

    /** @return list<\Closure> each makes an outside call, and then writes */
    public function getHooks(): array
    {
        return array_map(fn (string $name): \Closure => function (string $label) use ($name): void {
            $this->recorder->call($label.$name);
            $this->record($label.$name);
        }, ['a', 'b']);
    }
}
