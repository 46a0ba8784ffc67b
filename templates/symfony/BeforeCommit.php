<?php

declare(strict_types=1);

namespace App\Outbox;

/** Makes a listener's postFlush() run before the flush commits, so that what it stores commits with the data. */
#[\Attribute(\Attribute::TARGET_METHOD)]
final class BeforeCommit {}
