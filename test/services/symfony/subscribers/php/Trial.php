<?php

declare(strict_types=1);

namespace Acme\Shop\Subscribers;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Messenger\IdStamps;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Worker;

/** Delivers one message with Messenger's worker and retries. Each worker is a fork, so this process never connects. */
final class Trial
{
    public function __construct(
        private MessageBusInterface $bus,
        private EventDispatcherInterface $events,
        private EntityManagerInterface $em,
        private Outside $outside,
    ) {
    }

    /**
     * @param 'none'|'error'|'kill'|'copy' $fault happens in the outside call with the number $step
     *
     * @return list<string> the journal
     */
    public function run(string $class, string $bus, string $fault, int $step, bool $endsWithCopy): array
    {
        array_map('unlink', glob(getenv('WORK_DIR').'/{trial-*,sent.jsonl}', \GLOB_BRACE));
        $id = EventId::generate();
        $envelope = (new Queue())->send(IdStamps::replace(new Envelope(new $class($id), [new BusNameStamp($bus)]), $id));
        [$worker, $parent] = stream_socket_pair(\STREAM_PF_UNIX, \STREAM_SOCK_STREAM, 0);
        $first = $this->fork(function () use ($fault, $step, $worker, $envelope, $endsWithCopy): void {
            $this->em->getConnection()->executeStatement('DELETE FROM purchase');
            $this->outside->disturb = static fn (int $call) => match ($call === $step ? $fault : 'none') {
                'none' => null,
                'error' => throw new \RuntimeException('The call fails.'),
                'kill', 'copy' => fwrite($worker, '.') && fread($worker, 1),
            };
            $this->finish($endsWithCopy ? $envelope : null);
        });
        fclose($worker);
        $isPaused = '.' === fread($parent, 1);
        if ($isPaused && 'kill' === $fault) {
            posix_kill($first, \SIGKILL);
            pcntl_waitpid($this->fork(fn () => $this->finish($endsWithCopy ? $envelope : null)), $status);
        } elseif ($isPaused) {
            (new Queue('copies'))->send((new Queue())->get()[0]);
            pcntl_waitpid($this->fork(fn () => $this->consume(new Queue('copies'))), $status);
            fwrite($parent, '.');
        }
        pcntl_waitpid($first, $status);

        return file(getenv('WORK_DIR').'/trial-journal', \FILE_IGNORE_NEW_LINES);
    }

    private function finish(?Envelope $copy): void
    {
        $this->consume(new Queue());
        if (null !== $copy) {
            (new Queue())->send($copy);
            $this->consume(new Queue());
        }
        $this->outside->call(sprintf('end, %d sent', \count(@file(getenv('WORK_DIR').'/sent.jsonl') ?: [])));
    }

    private function consume(Queue $queue): void
    {
        $this->events->addListener(WorkerRunningEvent::class, function (WorkerRunningEvent $event): void {
            $this->em->clear();
            if ($event->isWorkerIdle()) {
                $event->getWorker()->stop();
            }
        });
        (new Worker(['jobs' => $queue], $this->bus, $this->events))->run(['sleep' => 0]);
    }

    private function fork(\Closure $work): int
    {
        $pid = pcntl_fork();
        if (0 === $pid) {
            $work();
            exit;
        }

        return $pid;
    }
}
