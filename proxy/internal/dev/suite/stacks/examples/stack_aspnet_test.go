//go:build stacks

package examples

var aspNetStack = stack{
	language: language{"aspnet", runCSharp},
	loginPage: insertion{"Program.cs", "app.MapMessages", `
		app.Use((context, next) =>
			File.Exists(app.Configuration["HOME"] + "/login") ? context.Response.WriteAsync("<html>Log in") : next(context));`},
	mistakes: []insertion{{"Order.cs", "await using", `
		if (OrderId == "throws") throw new InvalidOperationException("the ledger is closed");
		if (OrderId == "wraps") throw new Exception("see the inner exception", new IOException("the ledger is closed"));
		if (OrderId == "parses") JsonDocument.Parse("<html>");
		if (OrderId == "swallowed") try { await new NpgsqlCommand("bad", db, transaction).ExecuteScalarAsync(); } catch { return; }`}},
	refusals:  map[string]string{"Host": "400"},
	exception: "InvalidOperationException",
	private:   "/account",
	pool:      10, // in the stand-in for Npgsql
	routes: []route{{
		name:   "aspnet",
		encode: order.asJSON,
		tests:  map[string]func(*recipeQueue){"wrapper": (*recipeQueue).wrappersNameTheirCause},
	}},
}
