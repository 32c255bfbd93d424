class MessagesController < ActionController::API
  before_action :check_token

  #: () -> void
  def orders
    order = JSON.parse(request.raw_post)
    ProcessedMessage.once(request.headers["Idempotency-Key"], "orders") do
      Invoice.create!(order_id: order["orderId"], amount: order["amount"]) # your work
    end
    head 204
  rescue JSON::ParserError, ActiveRecord::RecordInvalid => error
    render plain: error.message, status: 422
  end

  #: () -> void
  def health
    head 204, cache_control: "no-store"
  end

  private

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
