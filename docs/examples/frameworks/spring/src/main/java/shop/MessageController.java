package shop;

import java.io.*;
import java.security.MessageDigest;
import java.util.zip.GZIPInputStream;
import org.slf4j.LoggerFactory;
import org.springframework.amqp.*;
import org.springframework.amqp.core.*;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.http.*;
import org.springframework.web.bind.annotation.*;

@RestController
@RequestMapping("/messages")
public class MessageController {
    static class WrongToken extends RuntimeException {}

    private final OrderListener listener;
    private final MessageConverter converter; // the one that your listener uses
    private final DatabaseCheck database;
    private final String token;

    MessageController(OrderListener listener, MessageConverter converter, DatabaseCheck database,
            @Value("${MESSAGE_TOKEN}") String token) {
        this.listener = listener;
        this.converter = converter;
        this.database = database;
        this.token = token;
    }

    @ModelAttribute // runs before each route of this controller
    public void checkToken(@RequestHeader(name = "Message-Token", defaultValue = "") String given) {
        if (given.isEmpty() || !MessageDigest.isEqual(given.getBytes(), token.getBytes())) {
            throw new WrongToken();
        }
    }

    @PostMapping("/orders")
    public ResponseEntity<byte[]> orders(@RequestHeader HttpHeaders headers, InputStream body) {
        String id = headers.getFirst("Idempotency-Key");
        String queue = headers.getFirst("RabbitMQ-Queue");
        Object payload = read(headers, body, null);

        if (payload instanceof Order order) {
            listener.onOrder(order, id, queue);
        } else if (payload instanceof Refund refund) {
            listener.onRefund(refund, id, queue);
        } else {
            throw new AmqpRejectAndDontRequeueException("no handler for " + payload.getClass().getTypeName());
        }
        return ResponseEntity.noContent().build();
    }

    @GetMapping("/health")
    public ResponseEntity<Void> health() {
        return ResponseEntity.status(database.isUp() ? 204 : 503).cacheControl(CacheControl.noStore()).build();
    }

    /** If type is null, the message's __TypeId__ decides. */
    private Object read(HttpHeaders headers, InputStream body, Class<?> type) {
        MessageProperties properties = new MessageProperties();
        properties.setContentType(headers.getFirst("Content-Type"));
        properties.setHeader("__TypeId__", headers.getFirst("Message-Type"));
        properties.setInferredArgumentType(type);

        boolean isCompressed = "gzip".equals(headers.getFirst("Content-Encoding"));
        try (InputStream plain = isCompressed ? new GZIPInputStream(body) : body) {
            return converter.fromMessage(new Message(plain.readAllBytes(), properties));
        } catch (IOException | RuntimeException error) {
            throw new AmqpRejectAndDontRequeueException(error);
        }
    }

    @ExceptionHandler // takes precedence over your @ControllerAdvice, and over Boot's /error
    public ResponseEntity<String> failed(Exception error) {
        LoggerFactory.getLogger(getClass()).warn("message failed", error);
        Throwable cause = error.getMessage() == null ? NestedExceptionUtils.getMostSpecificCause(error) : error;
        return ResponseEntity.status(statusOf(error)).contentType(MediaType.TEXT_PLAIN).body(cause.toString());
    }

    private static int statusOf(Throwable error) {
        if (error instanceof WrongToken) return 401;
        if (error instanceof AmqpRejectAndDontRequeueException) return 422;
        if (error instanceof ImmediateRequeueAmqpException) return 429;
        if (error instanceof ImmediateAcknowledgeAmqpException) return 422; // the work was rolled back
        return error.getCause() == null ? 500 : statusOf(error.getCause());
    }
}
