using System.ComponentModel.DataAnnotations;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Mvc;

static class Messages
{
    public static void MapMessages(this WebApplication app)
    {
        byte[] token = Encoding.UTF8.GetBytes(app.Configuration["MESSAGE_TOKEN"] ?? "");
        RouteGroupBuilder messages = app.MapGroup("/messages").AllowAnonymous();
        messages.AddEndpointFilter(async (context, next) =>
        {
            byte[] given = Encoding.UTF8.GetBytes(context.HttpContext.Request.Headers["Message-Token"].ToString());
            bool allowed = given.Length > 0 && CryptographicOperations.FixedTimeEquals(given, token);
            return allowed ? await next(context) : Results.Unauthorized();
        });

        messages.MapPost("/orders", async ([FromHeader(Name = "Idempotency-Key")] string? id, Order order, Inbox inbox) =>
        {
            try
            {
                await inbox.Once(id, "orders", order.Place); // your work
                return Results.NoContent();
            }
            catch (ValidationException error)
            {
                return Results.Text(error.Message, statusCode: 422);
            }
        });

        messages.MapGet("/health", (HttpResponse response) =>
        {
            response.Headers.CacheControl = "no-store";
            return Results.NoContent();
        });
    }
}
