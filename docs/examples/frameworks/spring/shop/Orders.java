package shop;

import java.math.BigDecimal;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;

@Service
public class Orders {
    public static class Order {
        public String orderId;
        public BigDecimal amount;
    }

    public static class InvalidOrder extends RuntimeException {
        InvalidOrder(String message) {
            super(message);
        }
    }

    private final JdbcTemplate jdbc;

    public Orders(JdbcTemplate jdbc) {
        this.jdbc = jdbc;
    }

    public void place(Order order) {
        if (order.orderId == null || order.amount == null) {
            throw new InvalidOrder("an order needs an ID and an amount");
        }
        jdbc.update("INSERT INTO invoices (order_id, amount) VALUES (?, ?)", order.orderId, order.amount);
    }
}
