using System.Data.Common;
using Npgsql;

class Inbox(NpgsqlDataSource source)
{
    const string Insert =
        "INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1";

    public async Task Once(string? id, string queue, Func<NpgsqlConnection, NpgsqlTransaction, Task> work)
    {
        await using var db = await source.OpenConnectionAsync();
        await using var transaction = await db.BeginTransactionAsync();

        await using var remember = new NpgsqlCommand(Insert, db, transaction)
        {
            Parameters = { new() { Value = id }, new() { Value = queue } },
        };
        bool isNew = string.IsNullOrEmpty(id) || await remember.ExecuteScalarAsync() is not null;
        if (isNew) await RunGuarded(db, () => work(db, transaction));

        await transaction.CommitAsync();
    }

    static async Task RunGuarded(NpgsqlConnection db, Func<Task> work)
    {
        await Execute(db, "SAVEPOINT inbox");
        try
        {
            await work();
            await Execute(db, "RELEASE SAVEPOINT inbox"); // fails if the work has ended the transaction, or swallowed an SQL error
        }
        catch (Exception cause)
        {
            if (await IsSavepointLost(db)) throw new TransactionEnded(cause);
            throw;
        }
    }

    static async Task<bool> IsSavepointLost(NpgsqlConnection db)
    {
        try
        {
            await Execute(db, "ROLLBACK TO SAVEPOINT inbox");
            return false;
        }
        catch (Exception error)
        {
            return error is DbException { SqlState: "25P01" or "3B001" };
        }
    }

    static async Task Execute(NpgsqlConnection db, string sql)
    {
        await using var command = new NpgsqlCommand(sql, db);
        await command.ExecuteNonQueryAsync();
    }
}
