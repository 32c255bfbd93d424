class MessagesController < ActionController::API
  class InvalidMessage < StandardError; end

  before_action :check_token

  #: () -> void
  def orders
    order = parse_order
    ProcessedMessage.once(request.headers["Idempotency-Key"], request.headers["RabbitMQ-Queue"]) do
      Invoice.create!(order_id: order["orderId"], amount: order["amount"]) # your work
    end
    head 204
  rescue ProcessedMessage::Busy => error
    render plain: error.message, status: 429
  rescue InvalidMessage, ProcessedMessage::FailedAfterCommit => error
    failure(error, 422)
  rescue => error
    failure(error, 500)
  end

  #: () -> void
  def health
    head database_up? ? 204 : 503, cache_control: "no-store"
  end

  private

  # Opens a connection of its own, because the pool may be busy.
  #: () -> bool
  def database_up?
    config = ProcessedMessage.connection_db_config.configuration_hash.compact
    settings = config.transform_keys(username: :user, database: :dbname).slice(*PG::Connection.conndefaults_hash.keys)
    PG.connect(settings.merge(connect_timeout: 2)).close
    true
  rescue PG::Error => error
    logger.warn("database is down: #{error.message}")
    false
  end

  #: () -> Hash[String, untyped]
  def parse_order
    order = JSON.parse(request.raw_post.to_s)
    raise InvalidMessage, "an order needs an amount" unless order.is_a?(Hash) && order["amount"]

    order
  rescue JSON::ParserError => error
    raise InvalidMessage, error.message
  end

  #: (StandardError, Integer) -> void
  def failure(error, status)
    logger.error(error.full_message)
    Rails.error.report(error)
    render plain: "#{error.class}: #{error.message}", status: status
  end

  #: () -> void
  def check_token
    token = request.headers["Message-Token"]
    head 401 unless token.present? && Rack::Utils.secure_compare(token, ENV.fetch("MESSAGE_TOKEN"))
  end

  # Without this, Rails answers 204 for an action that returns early.
  #: () -> void
  def default_render
    raise "#{action_name} returned without an answer"
  end
end
