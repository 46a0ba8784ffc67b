<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Symfony\Component\Console\Exception\InvalidOptionException;
use Symfony\Component\Console\Input\InputInterface;

final class NumberOption
{
    public static function read(InputInterface $input, string $name, int $least, int $most = 1000000000): int
    {
        $value = filter_var($input->getOption($name), \FILTER_VALIDATE_INT, [
            'options' => ['min_range' => $least, 'max_range' => $most],
        ]);

        return false !== $value
            ? $value
            : throw new InvalidOptionException(
                sprintf(
                    '--%s is "%s"; a whole number from %d to %d is expected.',
                    $name,
                    $input->getOption($name),
                    $least,
                    $most,
                ),
            );
    }
}
