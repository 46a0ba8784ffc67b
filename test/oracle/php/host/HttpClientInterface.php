<?php

declare(strict_types=1);

namespace Symfony\Contracts\HttpClient;

/** A stand-in: the tests do not install Symfony's HTTP client. */
interface HttpClientInterface
{
    public function request(string $method, string $url, array $options = []): mixed;
}
