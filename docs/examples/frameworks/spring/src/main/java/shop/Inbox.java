package shop;

import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.*;

@Service
public class Inbox {
    private static final String INSERT =
            "INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING";

    /** The key may be committed without all of the work, so the inbox would skip a retry. */
    public static class FailedAfterCommit extends AmqpRejectAndDontRequeueException {
        FailedAfterCommit(Throwable cause) {
            super(cause);
        }
    }

    private final JdbcTemplate jdbc;
    private final TransactionTemplate transaction;

    public Inbox(JdbcTemplate jdbc, PlatformTransactionManager manager) {
        this.jdbc = jdbc;
        this.transaction = new TransactionTemplate(manager);
        this.transaction.setTimeout(40);
    }

    public void once(String id, String queue, Runnable work) {
        AtomicBoolean committed = new AtomicBoolean();
        try {
            transaction.executeWithoutResult(status -> {
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCompletion(int outcome) {
                        committed.set(outcome == STATUS_COMMITTED);
                    }
                });

                if (id == null || id.isEmpty() || jdbc.update(INSERT, id, queue) == 1) {
                    runGuarded(work);
                }
            });
        } catch (RuntimeException error) {
            throw committed.get() ? new FailedAfterCommit(error) : error;
        }
    }

    private void runGuarded(Runnable work) {
        jdbc.execute("SAVEPOINT inbox");
        try {
            work.run();
            jdbc.execute("RELEASE SAVEPOINT inbox"); // fails if the work has ended the transaction, or swallowed an SQL error
        } catch (RuntimeException error) {
            throw isSavepointLost() ? new FailedAfterCommit(error) : error;
        }
    }

    private boolean isSavepointLost() {
        try {
            jdbc.execute("ROLLBACK TO SAVEPOINT inbox");
            return false;
        } catch (RuntimeException error) {
            return error.getCause() instanceof SQLException cause && "3B001".equals(cause.getSQLState());
        }
    }
}
