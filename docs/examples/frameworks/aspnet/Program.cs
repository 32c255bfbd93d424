using Npgsql;

var builder = WebApplication.CreateBuilder(args);
builder.Configuration["AllowedHosts"] = "shop.example.com";
builder.Services.AddHttpsRedirection(options => options.HttpsPort = 443);
builder.Services.AddSingleton(NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("Orders")!));
builder.Services.AddSingleton<Inbox>();

var app = builder.Build();
app.UseWhen(context => !context.Request.Path.StartsWithSegments("/messages"), site => site.UseHttpsRedirection());
app.MapMessages();
app.Run();
