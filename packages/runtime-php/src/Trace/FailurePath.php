<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

/** @internal finds the calls in a `catch` or `finally`. Nothing else shows that a message announces a failure */
final class FailurePath
{
    /** @var array<string, bool> by site */
    private static array $known = [];

    /** @param string $site as `file:line`. A file that cannot be read has no such block */
    public static function contains(string $site): bool
    {
        $colon = (int) strrpos($site, ':');

        return self::$known[$site] ??= self::isInBlock(substr($site, 0, $colon), (int) substr($site, $colon + 1));
    }

    private static function isInBlock(string $file, int $line): bool
    {
        if (!class_exists(\PhpToken::class) || !is_readable($file)) {
            return false;
        }
        [$open, $opensBlock, $isInside] = [[], false, null];
        foreach (\PhpToken::tokenize((string) file_get_contents($file)) as $token) {
            if ($token->line > $line) {
                break;
            }
            // A block around the scope says nothing about the messages in it.
            if ($token->is(['dualPublish', 'storeOnly'])) {
                $open = array_fill(0, \count($open), false);
            }
            if ($token->line === $line && $token->is(\T_STRING)) {
                $isInside = \in_array(true, $open, true);
            }
            if ($token->is([\T_CATCH, \T_FINALLY])) {
                $opensBlock = true;
            } elseif ($token->is([\ord('{'), \T_CURLY_OPEN, \T_DOLLAR_OPEN_CURLY_BRACES])) {
                [$open[], $opensBlock] = [$opensBlock, false];
            } elseif ($token->is(\ord('}'))) {
                array_pop($open);
            }
        }

        return $isInside ?? \in_array(true, $open, true);
    }
}
