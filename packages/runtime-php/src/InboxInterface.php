<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

/** Inject this to handle a message once, however often it is delivered. */
interface InboxInterface extends InboxMethods {}
