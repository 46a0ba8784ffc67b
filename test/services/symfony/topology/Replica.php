<?php

declare(strict_types=1);

namespace Acme\Shop\Topology;

use Acme\Shop\Outbox\EventIdStamp;
use Outboxify\Bundle\Messenger\IdStamps;
use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\ErrorDetailsStamp;
use Symfony\Component\Messenger\Worker;

final class Replica
{
    public array $journal = [];

    /** The stamps with the id of the current delivery. */
    public array $stamps = [];

    public function __construct(
        #[Target('outboxReceivers')] private ContainerInterface $outboxReceivers,
        private MessageBusInterface $bus,
        private EventDispatcherInterface $events,
    ) {
    }

    /** Sends the messages, consumes the transports until they are empty, and returns what was done. */
    public function run(array $messages, array $transports, ?array $schedule = null): array
    {
        foreach ($messages as ['transport' => $transport, 'id' => $id, 'job' => $job, 'sets' => $sets]) {
            $message = match ($sets) {
                'nothing' => new Job(...$job),
                'time' => TimedJob::restore($job),
                'id', 'id without a stamp' => IdentifiedJob::restore($job, $id),
            };
            $stamps = 'id without a stamp' === $sets ? [] : [new EventIdStamp($id)];
            // Half of the ids travel without a bus.
            $envelope = new Envelope($message, [...$stamps, ...0 === hexdec($id[0]) % 2 ? [new BusNameStamp('event.bus')] : []]);
            $this->outboxReceivers->get($transport)->send(class_exists(IdStamps::class) ? IdStamps::forTransport($envelope) : $envelope);
        }
        $this->events->addListener(WorkerMessageReceivedEvent::class, function ($event): void {
            $envelope = $event->getEnvelope();
            $this->stamps = array_filter([$envelope->last(EventIdStamp::class), ...$envelope->all(BusNameStamp::class), ...$envelope->all(ErrorDetailsStamp::class)]);
        });
        $timetable = null === $schedule ? null : new Timetable(...$schedule);
        $this->events->addListener(WorkerRunningEvent::class, function ($event) use ($timetable): void {
            if ($event->isWorkerIdle() && true !== $timetable?->advance()) {
                $event->getWorker()->stop();
            }
        });
        $receivers = array_combine($transports, array_map([$this->outboxReceivers, 'get'], $transports));
        $receivers += null === $timetable ? [] : ['scheduler_default' => $timetable->transport];
        (new Worker($receivers, $this->bus, $this->events))->run(['sleep' => 0]);

        return $this->journal;
    }
}
