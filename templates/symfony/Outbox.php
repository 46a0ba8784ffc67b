<?php

declare(strict_types=1);

namespace App\Outbox;

use App\Outbox\Doctrine\Transactions;
use App\Outbox\Messenger\Transports;
use App\Outbox\Routing\Whitelist;
use App\Outbox\Scope\LegacySends;
use App\Outbox\Scope\Scope;
use App\Outbox\Scope\Scopes;
use App\Outbox\Storage\Destination;
use App\Outbox\Storage\LegacyNotes;
use App\Outbox\Storage\OutboxMessageFactory;
use App\Outbox\Storage\OutboxRepository;
use App\Outbox\Storage\WrittenEntities;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\StampInterface;

/** Stores messages in the transaction that saves the data. `app:outbox:dispatch` sends them. */
class Outbox implements OutboxInterface
{
    public function __construct(
        private OutboxRepository $repository,
        private OutboxMessageFactory $factory,
        private Transactions $transactions,
        private Transports $transports,
        private Whitelist $whitelist,
        private Scopes $scopes,
        private ?LegacySends $legacySends = null,
        private ?LegacyNotes $legacyNotes = null,
        private ?WrittenEntities $written = null,
    ) {
    }

    /** @param StampInterface[] $stamps */
    public function store(object $message, array $stamps = [], ?string $bus = null, bool $alsoSends = false): Envelope
    {
        $envelope = Envelope::wrap($message, $stamps);
        if (0 === $this->transactions->level()) {
            throw new \LogicException(sprintf('Cannot store "%s" in the outbox: no transaction is open. Call store() in the transaction that saves the data.', $envelope->getMessage()::class));
        }
        if (null !== $bus && null === $envelope->last(BusNameStamp::class)) {
            $envelope = $envelope->with(new BusNameStamp($bus));
        }

        return $this->insert($envelope, Destination::transports($this->transports->namesFor($envelope)), $alsoSends);
    }

    public function dualPublish(array $messageClasses, callable $work, bool $logSendErrors = false, bool $readCommitted = false): mixed
    {
        return $this->scopes->run($this->scope($messageClasses, true, $logSendErrors), $work, false, $readCommitted);
    }

    public function storeOnly(array $messageClasses, callable $work, bool $logSendErrors = false, bool $readCommitted = false): mixed
    {
        return $this->scopes->run($this->scope($messageClasses, false, $logSendErrors), $work, false, $readCommitted);
    }

    public function publishThrough(string $port, string $method, array $messages): void
    {
        $service = $this->whitelist->port($port, $method);
        $this->scopes->capturePortCall(
            $messages,
            // A port that returns may have swallowed an error, so only its failure is noted on the row.
            fn (object $message): Envelope => $this->insert(new Envelope($message), Destination::port($port, $method), false),
            static fn (array $messages) => $service->$method(...$messages),
        );
    }

    /** @param class-string[] $messageClasses */
    private function scope(array $messageClasses, bool $alsoSends, bool $logSendErrors): Scope
    {
        $this->written?->beginScope();

        return Scope::create(
            $messageClasses,
            $alsoSends,
            $logSendErrors,
            $this->transactions,
            fn (Envelope $envelope, array $transports): Envelope => $this->insert($envelope, Destination::transports($transports), $alsoSends),
        );
    }

    private function insert(Envelope $envelope, Destination $destination, bool $alsoSends): Envelope
    {
        $notes = $this->legacyNotes;
        $note = $alsoSends && null !== $notes && [] !== $destination->transports ? LegacyNotes::NOT_CONFIRMED : null;
        $stamp = $this->transactions->storeMessage(fn (): EventIdStamp => $this->insertWithFreeId($envelope, $destination, $note));
        $this->legacySends?->watch($stamp, $destination->transports, static fn (array $ids, bool $wasSent) => $notes?->write($ids, $wasSent));
        $this->scopes->noteStored($stamp, fn (array $ids): array => $this->repository->findExisting($ids));

        return $envelope->withoutAll(EventIdStamp::class)->with($stamp);
    }

    private function insertWithFreeId(Envelope $envelope, Destination $destination, ?string $legacyNote): EventIdStamp
    {
        $id = EventId::parse($envelope->last(EventIdStamp::class)?->getEventId()) ?? EventId::of($envelope->getMessage());
        $store = function (EventIdStamp $stamp) use ($envelope, $destination, $legacyNote): bool {
            $row = $this->factory->create($stamp->getEventId(), $envelope, $destination);
            $row->legacyNote = $legacyNote;

            return $this->repository->store($row);
        };
        // An id that is taken belongs to an earlier dispatch. This one is another message, and must not be dropped.
        if (!$store($stamp = new EventIdStamp($id)) && !$store($stamp = new EventIdStamp())) {
            throw new \RuntimeException(sprintf('The outbox table refuses "%s". Has it a unique key besides its id, or a trigger?', $envelope->getMessage()::class));
        }

        return $stamp;
    }
}
