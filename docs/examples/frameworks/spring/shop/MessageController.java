package shop;

import java.security.MessageDigest;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.http.*;
import org.springframework.web.bind.annotation.*;

@RestController
@RequestMapping("/messages")
public class MessageController {
    @ResponseStatus(HttpStatus.UNAUTHORIZED)
    static class WrongToken extends RuntimeException {}

    private final Inbox inbox;
    private final Orders orders; // your work
    private final String token;

    public MessageController(Inbox inbox, Orders orders, @Value("#{environment.MESSAGE_TOKEN}") String token) {
        this.inbox = inbox;
        this.orders = orders;
        this.token = token;
    }

    @ModelAttribute // runs before each route of this controller
    public void checkToken(@RequestHeader(name = "Message-Token", defaultValue = "") String given) {
        if (given.isEmpty() || !MessageDigest.isEqual(given.getBytes(), token.getBytes())) {
            throw new WrongToken();
        }
    }

    @PostMapping("/orders")
    public ResponseEntity<String> orders(
            @RequestHeader(name = "Idempotency-Key", required = false) String id, @RequestBody Orders.Order order) {
        try {
            inbox.once(id, "orders", () -> orders.place(order));
        } catch (Orders.InvalidOrder error) {
            return ResponseEntity.status(422).body(error.getMessage());
        }
        return ResponseEntity.noContent().build();
    }

    @GetMapping("/health")
    public ResponseEntity<Void> health() {
        return ResponseEntity.noContent().cacheControl(CacheControl.noStore()).build();
    }
}
