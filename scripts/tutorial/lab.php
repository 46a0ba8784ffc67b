<?php

// The helper of docs/tutorial-symfony.md. The reader copies it into the hotel example.

declare(strict_types=1);

use App\Kernel;
use Symfony\Bundle\FrameworkBundle\Console\Application;
use Symfony\Component\Console\Input\StringInput;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;

require __DIR__.'/config/bootstrap.php';

function register(Kernel $kernel, string $name): int
{
    $body = json_encode(['name' => $name, 'email' => 'guest@example.com']);
    $response = $kernel->handle(Request::create('/guests', 'POST', content: $body), catch: false);
    echo "POST /guests: {$response->getStatusCode()}\n";

    return $response->isSuccessful() ? 0 : 1;
}

function runWorker(Kernel $kernel): int
{
    $container = $kernel->getContainer();
    $container->get('event_dispatcher')->addListener(WorkerRunningEvent::class, static function (WorkerRunningEvent $event): void {
        if ($event->isWorkerIdle()) {
            $event->getWorker()->stop();
        }
    });
    $console = new Application($kernel);
    $console->setAutoExit(false);
    $exitCode = $console->run(new StringInput('messenger:consume async --sleep=0 --quiet'));

    $newest = $container->get('doctrine')->getConnection()->fetchNumeric(
        'SELECT name, (SELECT count(*) FROM notification WHERE guest_id = guest.id) FROM guest ORDER BY id DESC LIMIT 1',
    );
    if (false !== $newest) {
        vprintf("Notifications for %s: %d\n", $newest);
    }

    return $exitCode;
}

function printUsage(): int
{
    fwrite(STDERR, "Usage: php lab.php register <name> | worker\n");

    return 1;
}

$kernel = new Kernel($_SERVER['APP_ENV'], (bool) $_SERVER['APP_DEBUG']);
$kernel->boot();

exit(match ([$argv[1] ?? '', $argc]) {
    ['register', 3] => register($kernel, $argv[2]),
    ['worker', 2] => runWorker($kernel),
    default => printUsage(),
});
