<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

/** Encrypts each stored message and its stamps. Implement it, and make this interface an alias of your service. */
interface PayloadCipher
{
    /** May return binary data. If it throws, the transaction cannot commit. */
    public function encrypt(string $plaintext): string;

    /** Throws if it lacks the key. The relay then keeps the row. */
    public function decrypt(string $ciphertext): string;
}
