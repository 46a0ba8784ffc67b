<?php

declare(strict_types=1);

// Runs the cases of a JSON file in one process, as a worker would, and prints their outcomes: php main.php <project> <cases>

use App\Kernel;
use Oracle\Broker;
use Oracle\Worker;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Reference;
use Symfony\Contracts\HttpClient\HttpClientInterface;

require $argv[1].'/vendor/autoload.php';
if (!interface_exists(HttpClientInterface::class)) {
    require __DIR__.'/../host/HttpClientInterface.php';
}
require __DIR__.'/Broker.php';
require __DIR__.'/Rival.php';
require __DIR__.'/Worker.php';

final class WorkerKernel extends Kernel
{
    public function getProjectDir(): string
    {
        return $GLOBALS['argv'][1];
    }

    protected function build(ContainerBuilder $container): void
    {
        $container->register(Broker::class)->setAutowired(true)->addTag('messenger.transport_factory');
        $container->register(HttpClientInterface::class, HttpClientInterface::class)->setFactory([new Reference(Broker::class), 'httpClient']);
        $container->register(Worker::class)->setAutowired(true)->setPublic(true)->addTag('doctrine.event_listener', ['event' => 'preFlush']);
        $container->register('logger', Psr\Log\NullLogger::class);
        $container->setAlias(Psr\Log\LoggerInterface::class, 'logger');
        // For the real DoctrineBundle.
        $container->register(Outboxify\Test\Statements::class)->addTag('doctrine.middleware');
    }
}

$kernel = new WorkerKernel('prod', false);
$kernel->boot();
$worker = $kernel->getContainer()->get(Worker::class);
$cases = json_decode(file_get_contents($argv[2]), true, 512, JSON_THROW_ON_ERROR);
echo json_encode(array_map(static fn (array $case): array => $worker->run($kernel, $case), $cases), JSON_THROW_ON_ERROR);
