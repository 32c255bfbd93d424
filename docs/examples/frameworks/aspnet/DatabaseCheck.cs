using Npgsql;

class DatabaseCheck(IConfiguration configuration, ILogger<DatabaseCheck> logger)
{
    readonly NpgsqlDataSource unpooled = NpgsqlDataSource.Create(
        new NpgsqlConnectionStringBuilder(configuration.GetConnectionString("Orders")) { Pooling = false, Timeout = 2 });

    // Opens a connection of its own, because the pool may be busy.
    public async Task<bool> IsUp()
    {
        try
        {
            await using var db = await unpooled.OpenConnectionAsync();
            return true;
        }
        catch (Exception error)
        {
            logger.LogWarning("database is down: {Cause}", error.Message);
            return false;
        }
    }
}
