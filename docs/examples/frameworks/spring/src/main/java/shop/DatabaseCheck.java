package shop;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Properties;
import javax.sql.DataSource;
import org.slf4j.LoggerFactory;
import org.springframework.stereotype.Component;

@Component
public class DatabaseCheck {
    private final HikariDataSource pool;

    public DatabaseCheck(DataSource source) throws SQLException {
        this.pool = source.unwrap(HikariDataSource.class);
    }

    /** Opens a connection of its own, because the pool may be busy. */
    public boolean isUp() {
        try {
            DriverManager.getConnection(pool.getJdbcUrl(), settings()).close();
            return true;
        } catch (SQLException error) {
            LoggerFactory.getLogger(getClass()).warn("database is down: {}", error.getMessage());
            return false;
        }
    }

    private Properties settings() {
        Properties settings = new Properties();
        settings.putAll(pool.getDataSourceProperties());
        if (pool.getUsername() != null) settings.setProperty("user", pool.getUsername());
        if (pool.getPassword() != null) settings.setProperty("password", pool.getPassword());

        // In seconds. The drivers of MySQL and MariaDB want milliseconds.
        settings.setProperty("connectTimeout", "2");
        settings.setProperty("socketTimeout", "2");

        settings.setProperty("assumeMinServerVersion", "10"); // the login then needs no query
        return settings;
    }
}
