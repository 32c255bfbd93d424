-- Creates the database user for table.env, and lets it read the keys. An existing user keeps its password.
DO $$ BEGIN
    CREATE USER rabbitonce PASSWORD 'secret';
EXCEPTION WHEN duplicate_object THEN NULL; -- all databases of a server share their users
END $$;

GRANT SELECT (message_id, consumer_name) ON processed_messages TO rabbitonce;
