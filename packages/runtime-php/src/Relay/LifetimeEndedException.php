<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

/** The broker would have dropped the message by now. */
final class LifetimeEndedException extends \RuntimeException {}
