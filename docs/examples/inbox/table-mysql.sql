-- MariaDB and MySQL
CREATE TABLE processed_messages (
    message_id    varchar(512) COLLATE ascii_bin NOT NULL,
    consumer_name varchar(255) COLLATE ascii_bin NOT NULL,
    processed_at  datetime NOT NULL DEFAULT CURRENT_TIMESTAMP,
    PRIMARY KEY (message_id, consumer_name)
) ENGINE=InnoDB;
