<?php

declare(strict_types=1);

namespace App\Outbox;

/** Inject this to store messages in the transaction that saves your data. The relay sends them. */
interface OutboxInterface extends Runtime\OutboxMethods {}
