using System.Text.Json;

record Order(string? OrderId, decimal? Amount)
{
    public static async Task<Order> Parse(Stream body)
    {
        Order? order = await JsonSerializer.DeserializeAsync<Order>(body, JsonSerializerOptions.Web);
        if (order?.OrderId is null || order.Amount is null) throw new JsonException("an order needs an ID and an amount");
        return order;
    }

    public async Task Place(ShopContext db)
    {
        db.Add(new Invoice { OrderId = OrderId!, Amount = Amount!.Value }); // your entity
        await db.SaveChangesAsync();
    }
}
