production:
  adapter: postgresql
  database: <%= ENV["PGDATABASE"] %>
  variables:
    statement_timeout: 40s
