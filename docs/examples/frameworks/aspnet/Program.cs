using Microsoft.AspNetCore.Authorization;

var builder = WebApplication.CreateBuilder(args);
builder.Configuration["AllowedHosts"] = "shop.example.com";
builder.Services.AddHttpsRedirection(options => options.HttpsPort = 443);
builder.Services.AddAuthentication().AddCookie();
builder.Services.AddAuthorizationBuilder()
    .SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build());
builder.Services.AddSingleton(Npgsql.NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("Orders")!));
builder.Services.AddScoped<Inbox>();
builder.Services.AddSingleton<DatabaseCheck>();

var app = builder.Build();
app.UseWhen(context => !context.Request.Path.StartsWithSegments("/messages"), site => site.UseHttpsRedirection());
app.MapMessages();
app.MapPost("/account", (HttpContext context) => context.User.Identity?.Name);
app.Run();
