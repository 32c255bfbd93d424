using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

// The key may be committed with half of the work, so the inbox would skip a retry.
class TransactionEnded(Exception? cause = null)
    : Exception($"remove Commit and Rollback from the work. {cause?.GetBaseException().Message}");

// Rolls the work back, and asks for a retry that counts no attempt.
class Busy(string reason) : Exception(reason);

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

        messages.MapPost("/orders", async (HttpRequest request, Inbox inbox) =>
        {
            Order order;
            try
            {
                order = await Order.Parse(request.Body); // with your consumer's JSON options
            }
            catch (JsonException error)
            {
                return Failure(422, error);
            }

            try
            {
                string queue = request.Headers["RabbitMQ-Queue"].ToString();
                await inbox.Once(request.Headers["Idempotency-Key"], queue, order.Place); // your work
                return Results.NoContent();
            }
            catch (Busy error)
            {
                return Failure(429, error);
            }
            catch (Exception error)
            {
                app.Logger.LogError(error, "message failed");
                return Failure(error is TransactionEnded ? 422 : 500, error);
            }
        });

        messages.MapGet("/health", async (HttpResponse response, DatabaseCheck database) =>
        {
            response.Headers.CacheControl = "no-store";
            return Results.StatusCode(await database.IsUp() ? 204 : 503);
        });
    }

    static IResult Failure(int status, Exception error)
    {
        Exception cause = error.GetBaseException(); // a wrapper such as DbUpdateException names none
        return Results.Text($"{cause.GetType().Name}: {cause.Message}", statusCode: status);
    }
}
