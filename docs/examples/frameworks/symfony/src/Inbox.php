<?php

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\DriverException;
use Doctrine\Persistence\ManagerRegistry;
use LogicException;
use Symfony\Component\DependencyInjection\Attribute\Autowire;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\{AmqpReceivedStamp, AmqpStamp};
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\HandlerFailedException;
use Symfony\Component\Messenger\Middleware\{MiddlewareInterface, StackInterface};
use Symfony\Component\Messenger\Stamp\{AckStamp, ConsumedByWorkerStamp, DeduplicateStamp, HandledStamp, ReceivedStamp};
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\Sync\SyncTransport;
use Throwable;

// Commits a consumed message's ID together with its handlers' work, and skips the handlers if the ID is known.
class Inbox implements MiddlewareInterface
{
    private const INSERT =
        'INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING';
    private const SELECT = 'SELECT 1 FROM processed_messages WHERE message_id = ? AND consumer_name = ?';

    private bool $isWorking = false;

    /** @var list<array{Envelope, StackInterface}> the messages to publish after the commit */
    private array $followUps = [];

    public function __construct(
        private Connection $db,
        private ManagerRegistry $doctrine,
        #[Autowire(service: 'messenger.senders_locator')] private SendersLocatorInterface $senders,
    ) {}

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $transport = $envelope->last(ReceivedStamp::class)?->getTransportName();
        if ($this->isWorking && $transport === null && $this->mustFollowCommit($envelope)) {
            $this->followUps[] = [$envelope, $stack];
            return $envelope;
        }

        $isConsumed = $transport !== null && $envelope->last(ConsumedByWorkerStamp::class);
        if ($this->isWorking || !$isConsumed) {
            return $stack->next()->handle($envelope, $stack);
        }

        $this->followUps = [];
        $handled = $this->once($envelope, $stack, $transport);
        $this->publishFollowUps();

        return $handled;
    }

    private function mustFollowCommit(Envelope $envelope): bool
    {
        if ($envelope->last(DeduplicateStamp::class)) {
            return false; // its lock is taken, so after a rollback the retry could not dispatch it again
        }

        foreach ($this->senders->getSenders($envelope) as $sender) {
            if (!$sender instanceof SyncTransport && !$sender instanceof DoctrineTransport) {
                return true;
            }
        }
        return false;
    }

    private function once(Envelope $envelope, StackInterface $stack, string $transport): Envelope
    {
        if ($this->db->isTransactionActive()) {
            throw new LogicException('a transaction is open: list App\Inbox before doctrine_transaction');
        }

        $id = $envelope->last(AmqpReceivedStamp::class)?->getAmqpEnvelope()->getMessageId() // from the worker
            ?? $envelope->last(AmqpStamp::class)?->getAttributes()['message_id'] // from the controller
            ?? '';

        try {
            $this->db->beginTransaction();
            if ($id === '' || $this->db->executeStatement(self::INSERT, [$id, $transport]) === 1) {
                // With AckStamp, a batch handler would put its work off until after the commit.
                $envelope = $this->work($envelope->withoutAll(AckStamp::class), $stack, [$id, $transport]);
            }
            $this->db->commit();

            return $envelope;
        } catch (HandlerFailedException $error) {
            // The handlers that succeeded are rolled back too, so the worker's retry must not skip them.
            $unhandled = $error->getEnvelope()->withoutAll(HandledStamp::class);
            throw new HandlerFailedException($unhandled, $error->getWrappedExceptions());
        } finally {
            $this->rollBack();
        }
    }

    /**
     * Runs the handlers, and throws if the transaction could not commit their work.
     *
     * @param array{string, string} $key
     */
    private function work(Envelope $envelope, StackInterface $stack, array $key): Envelope
    {
        $this->db->executeStatement('SAVEPOINT inbox');
        $this->isWorking = true;

        try {
            $handled = $stack->next()->handle($envelope, $stack);
            $this->doctrine->getManager()->flush();

            if ($this->db->getTransactionNestingLevel() !== 1) {
                throw new LogicException('the work must end each transaction that it begins, and no other');
            }
            $this->db->executeStatement('RELEASE SAVEPOINT inbox'); // fails if the work has ended the transaction, or aborted it

            return $handled;
        } catch (Throwable $error) {
            $hasEnded = $this->isSavepointLost();
            $this->rollBack();

            $hasCommitted = $hasEnded && $this->db->fetchOne(self::SELECT, $key);
            throw $hasCommitted ? new FailedAfterCommit($error->getMessage(), previous: $error) : $error;
        } finally {
            $this->isWorking = false;
        }
    }

    private function isSavepointLost(): bool
    {
        if (!$this->db->isConnected()) {
            return false; // a lost connection has committed nothing
        }

        try {
            $this->db->executeStatement('ROLLBACK TO SAVEPOINT inbox');
            return false;
        } catch (DriverException $error) {
            return in_array($error->getSQLState(), ['25P01', '3B001', '42000'], strict: true);
        }
    }

    private function rollBack(): void
    {
        try {
            while ($this->db->isTransactionActive()) {
                $this->db->rollBack();
            }
        } catch (Throwable) {
            $this->db->close(); // which also rolls back, and keeps the first error visible
        }
    }

    private function publishFollowUps(): void
    {
        foreach ($this->followUps as [$envelope, $stack]) {
            try {
                $stack->next()->handle($envelope, $stack);
            } catch (Throwable $error) {
                $unsent = $envelope->getMessage()::class . ' and any later messages were not sent';
                throw new FailedAfterCommit("$unsent: {$error->getMessage()}", previous: $error);
            }
        }
    }
}
