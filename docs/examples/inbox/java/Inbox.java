import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.concurrent.Executors;

public class Inbox {
    public static void main(String[] arguments) throws IOException {
        int port = Integer.parseInt(System.getenv().getOrDefault("PORT", "8080"));
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        server.setExecutor(Executors.newFixedThreadPool(8));
        server.createContext("/orders", Inbox::serve);
        server.start();
    }

    private static void serve(HttpExchange request) throws IOException {
        try (request) {
            if (!request.getRequestMethod().equals("POST")) {
                request.getResponseHeaders().set("Allow", "POST");
                request.sendResponseHeaders(405, -1);
                return;
            }

            String order = new String(request.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
            String messageId = request.getRequestHeaders().getFirst("Idempotency-Key");
            if (messageId == null || messageId.isEmpty()) {
                byte[] reason = "the message has no ID, which the inbox needs".getBytes(StandardCharsets.UTF_8);
                request.sendResponseHeaders(422, reason.length);
                request.getResponseBody().write(reason);
                return;
            }

            int status = 500;
            try {
                invoiceOnce(messageId, request.getRequestHeaders().getFirst("RabbitMQ-Queue"), order);
                status = 204; // only after the commit
            } catch (SQLException e) {
                e.printStackTrace();
            }
            request.sendResponseHeaders(status, -1);
        }
    }

    private static void invoiceOnce(String messageId, String consumerName, String order) throws SQLException {
        // Closing a connection whose transaction was not committed rolls it back.
        try (Connection db = DriverManager.getConnection(System.getenv("DATABASE_URL"))) {
            db.setAutoCommit(false);
            if (firstTime(db, messageId, consumerName)) {
                invoice(db, order); // the work, in the same transaction
            }
            db.commit();
        }
    }

    private static boolean firstTime(Connection db, String messageId, String consumerName) throws SQLException {
        try (PreparedStatement mark = db.prepareStatement(
            "INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING RETURNING message_id")) {
            mark.setString(1, messageId);
            mark.setString(2, consumerName);
            return mark.executeQuery().next();
        }
    }

    private static void invoice(Connection db, String order) throws SQLException {
        // The JDK has no JSON parser; PostgreSQL has.
        try (PreparedStatement insert = db.prepareStatement(
            "INSERT INTO invoices (order_id, amount) SELECT o->>'orderId', (o->>'amount')::numeric FROM (SELECT ?::jsonb AS o) AS message")) {
            insert.setString(1, order);
            insert.executeUpdate();
        }
    }
}
