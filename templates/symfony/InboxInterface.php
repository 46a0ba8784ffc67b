<?php

declare(strict_types=1);

namespace App\Outbox;

/** Inject this to handle a message once, however often it is delivered. */
interface InboxInterface extends Runtime\InboxMethods {}
