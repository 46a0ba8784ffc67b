<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

/** Answers /metrics and /healthz between two messages and while the relay waits. A relay that hangs does not answer. */
final class MonitoringServer
{
    /** @var resource|null */
    private $socket;

    public function __construct(private Metrics $metrics) {}

    public function listen(int $port): void
    {
        $this->socket =
            @stream_socket_server("tcp://0.0.0.0:$port", $code, $message) ?:
            throw new \RuntimeException(
                sprintf(
                    'Cannot listen on port %d: %s. Give each relay of a host its own OUTBOX_MONITORING_PORT.',
                    $port,
                    $message,
                ),
            );
    }

    /** Waits up to $seconds for one request. A signal ends the wait. */
    public function serve(float $seconds): void
    {
        if (null === $this->socket) {
            if ($seconds > 0) {
                usleep((int) ($seconds * 1e6));
            }

            return;
        }
        [$read, $none] = [[$this->socket], null];
        if (
            @stream_select($read, $none, $none, 0, (int) ($seconds * 1e6)) &&
            ($client = @stream_socket_accept($this->socket, 0))
        ) {
            stream_set_timeout($client, 0, 200000);
            @fwrite($client, $this->respond((string) @fread($client, 8192)));
            fclose($client);
        }
    }

    private function respond(string $request): string
    {
        [$status, $body] = match (preg_split('/[ ?]/', $request)[1] ?? '') {
            '/metrics' => ['200 OK', $this->metrics->text()],
            '/healthz' => ['200 OK', "ok\n"],
            default => ['404 Not Found', ''],
        };

        return sprintf(
            "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n" .
                "Content-Length: %d\r\nConnection: close\r\n\r\n%s",
            $status,
            \strlen($body),
            $body,
        );
    }
}
