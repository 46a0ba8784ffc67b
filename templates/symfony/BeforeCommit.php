<?php

declare(strict_types=1);

namespace App\Outbox;

/** Makes postFlush(), or a bundle's hook after a flush, run before that flush commits, so that messages can join it. */
#[\Attribute(\Attribute::TARGET_METHOD)]
final class BeforeCommit {}
