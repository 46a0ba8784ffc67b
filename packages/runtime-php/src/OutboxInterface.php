<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

/** Inject this to store messages in the transaction that saves your data. */
interface OutboxInterface extends OutboxMethods, ClientMethods {}
