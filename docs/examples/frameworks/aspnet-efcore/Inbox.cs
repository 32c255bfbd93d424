using Microsoft.EntityFrameworkCore;

class Inbox(ShopContext db)
{
    // With EnableRetryOnFailure, the strategy repeats the whole transaction.
    public Task Once(string? id, string queue, Func<ShopContext, Task> work) =>
        db.Database.CreateExecutionStrategy().ExecuteAsync(() => Attempt(id, queue, work));

    async Task Attempt(string? id, string queue, Func<ShopContext, Task> work)
    {
        db.ChangeTracker.Clear(); // forgets the entities of an earlier attempt
        await using var transaction = await db.Database.BeginTransactionAsync();
        if (!string.IsNullOrEmpty(id) && !await Remember(id, queue)) return; // a duplicate

        try
        {
            await work(db);
        }
        catch (Exception cause) when (db.Database.CurrentTransaction != transaction)
        {
            throw new TransactionEnded(cause);
        }
        if (db.Database.CurrentTransaction != transaction) throw new TransactionEnded();

        await db.SaveChangesAsync();
        await db.Database.ExecuteSqlRawAsync("SELECT 1"); // on PostgreSQL, fails if the work has swallowed an SQL error
        await transaction.CommitAsync();
    }

    async Task<bool> Remember(string id, string queue)
    {
        int inserted = await db.Database.ExecuteSqlAsync(
            $"INSERT INTO processed_messages (message_id, consumer_name) VALUES ({id}, {queue}) ON CONFLICT DO NOTHING");
        return inserted == 1;
    }
}
