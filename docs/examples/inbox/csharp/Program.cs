using Microsoft.AspNetCore.Mvc;
using Npgsql;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddSingleton(NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("Orders")!));
var app = builder.Build();

// An exception disposes of the transaction, which rolls it back, and answers 500.
app.MapPost("/orders", async (
    [FromHeader(Name = "Idempotency-Key")] string? messageId,
    [FromHeader(Name = "RabbitMQ-Queue")] string consumerName,
    [FromBody] Order order,
    NpgsqlDataSource source) =>
{
    if (string.IsNullOrEmpty(messageId))
    {
        return Results.Text("the message has no ID, which the inbox needs", statusCode: 422);
    }

    await using var db = await source.OpenConnectionAsync();
    await using var transaction = await db.BeginTransactionAsync();

    await using var mark = new NpgsqlCommand(
        "INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING message_id", db, transaction)
    {
        Parameters = { new() { Value = messageId }, new() { Value = consumerName } },
    };
    if (await mark.ExecuteScalarAsync() is not null) // the first time: the work, in the same transaction
    {
        await using var invoice = new NpgsqlCommand("INSERT INTO invoices (order_id, amount) VALUES ($1, $2)", db, transaction)
        {
            Parameters = { new() { Value = order.OrderId }, new() { Value = (object?)order.Amount ?? DBNull.Value } },
        };
        await invoice.ExecuteNonQueryAsync();
    }

    await transaction.CommitAsync();
    return Results.NoContent(); // 204, only after the commit
});

app.Run();

record Order(string OrderId, decimal? Amount); // nullable, or a missing amount would be invoiced as 0
