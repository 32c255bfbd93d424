package shop;

import java.net.InetSocketAddress;
import javax.sql.DataSource;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.*;
import org.springframework.context.annotation.*;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.*;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;
import org.springframework.web.servlet.DispatcherServlet;
import org.springframework.web.servlet.config.annotation.EnableWebMvc;

/** In your application, Spring Boot sets all this up. */
@Configuration
@EnableWebMvc
@EnableTransactionManagement
@Import({MessageController.class, Inbox.class, Orders.class})
public class Application {
    @Bean
    DataSource dataSource() {
        return new DriverManagerDataSource(System.getenv("DATABASE_URL"));
    }

    @Bean
    JdbcTemplate jdbc(DataSource source) {
        return new JdbcTemplate(source);
    }

    @Bean
    DataSourceTransactionManager transactionManager(DataSource source) {
        return new DataSourceTransactionManager(source);
    }

    public static void main(String[] args) throws Exception {
        AnnotationConfigWebApplicationContext spring = new AnnotationConfigWebApplicationContext();
        spring.register(Application.class);

        ServletContextHandler servlets = new ServletContextHandler();
        servlets.addServlet(new ServletHolder(new DispatcherServlet(spring)), "/");

        int port = Integer.parseInt(System.getenv().getOrDefault("PORT", "8080"));
        Server server = new Server(new InetSocketAddress("127.0.0.1", port));
        server.setHandler(servlets);
        server.start();
    }
}
