<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

/** A row has lost its message when it was marked as sent, and has been made pending again. */
final class EmptiedRowException extends \RuntimeException {}
