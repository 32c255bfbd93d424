using System.ComponentModel.DataAnnotations;
using Npgsql;

record Order(string? OrderId, decimal? Amount)
{
    public async Task Place(NpgsqlConnection db, NpgsqlTransaction transaction)
    {
        if (OrderId is null || Amount is null) throw new ValidationException("an order needs an ID and an amount");

        await using var invoice = new NpgsqlCommand("INSERT INTO invoices (order_id, amount) VALUES ($1, $2)", db, transaction)
        {
            Parameters = { new() { Value = OrderId }, new() { Value = Amount } },
        };
        await invoice.ExecuteNonQueryAsync();
    }
}
